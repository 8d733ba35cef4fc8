#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "node/node.h"
#include "storage/checkpoint/checkpoint_store.h"

namespace holdfast::server {

/// Returns free memory to the system for a while after the state has shrunk. mimalloc normally does so with a
/// delay, during later allocations, so an idle member would keep the memory. Thread: the loop's.
class MemoryRelease {
 public:
  /// The arguments must outlive this object.
  MemoryRelease(const node::Node& node, storage::SqliteCheckpointStore& checkpoint)
      : node_(node), checkpoint_(checkpoint) {}
  ~MemoryRelease() { end(); }
  MemoryRelease(const MemoryRelease&) = delete;
  MemoryRelease& operator=(const MemoryRelease&) = delete;

  /// Call several times a second, because most of the memory is freed soon after the state has shrunk.
  void check(Instant now);

 private:
  void end();

  const node::Node& node_;
  storage::SqliteCheckpointStore& checkpoint_;
  std::uint64_t peak_bytes_ = 0;     // of the state, since it last shrank
  std::optional<long> usual_delay_;  // set while memory is released without a delay
  Instant next_collection_;
  Instant until_;
};

}  // namespace holdfast::server
