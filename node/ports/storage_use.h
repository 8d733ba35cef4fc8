#pragma once

#include <atomic>
#include <cstdint>

#include "base/counters.h"
#include "raft/types.h"

namespace holdfast::node {

/// What a member's data directory is used for, in bytes. For people: it may be a few seconds old.
struct StorageUse {
  std::uint64_t log = 0;      ///< entries that members may still need
  std::uint64_t history = 0;  ///< of the configuration
  std::uint64_t state = 0;    ///< everything else in the checkpoint
  std::uint64_t unused = 0;   ///< room in the files that holds nothing, and is used again or given back
  std::uint64_t free = 0;  ///< what it may grow by before its disk counts as nearly full; not told to others

  friend bool operator==(const StorageUse&, const StorageUse&) = default;
};

/// What a store counts of its transactions. Thread: the store's adds.
struct WriteCounters {
  Durations commits;      ///< what the disk took for each
  Counter bytes;          ///< of what was committed
  Counter verifications;  ///< passes over the file, whatever they found
  std::atomic<bool> is_damaged = false;
};

/// How much room the file system of the data directory has. What watches it (storage, on the log's thread)
/// tells the node through the rim each time `left` changes; until told otherwise there is enough.
struct Space {
  raft::DiskSpace left = raft::DiskSpace::kEnough;
  std::uint64_t free_bytes = 0;
  std::uint64_t threshold_bytes = 0;  ///< fewer free bytes are DiskSpace::kLow

  /// A shortage ends a quarter above the threshold, so that the level does not change with every write.
  static std::uint64_t enough_bytes(std::uint64_t threshold) { return threshold + threshold / 4; }

  friend bool operator==(const Space&, const Space&) = default;
};

}  // namespace holdfast::node
