#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/memory_limit.h"
#include "raft/types.h"

namespace holdfast::raft {

/// Does a member have a log? A new cluster begins only once every founder has said that it is new.
/// Ref: docs/internals/raft.md, "Founding"
enum class Founding : std::uint8_t {
  kUnknown,  ///< its version does not tell
  kNew,      ///< it was named as a founder and nothing is in its log
  kFounded,  ///< it has a log, or joins a cluster that has one
};

/// The newest starts of its process that a member tells others of, at most.
inline constexpr std::size_t kMostRunsTold = 128;

/// What a member says of its data directory and itself whenever a connection to it is made.
struct PeerInfo {
  std::string data_id;
  Founding founding = Founding::kUnknown;
  /// The starts that its data directory remembers, this one last; empty if its version does not tell. Others
  /// are told the newest kMostRunsTold.
  std::vector<RunId> runs = {};
  /// Its operator takes the risk of an older copy: it is to be trusted as it is.
  bool accepts_older_copy = false;
  std::string peer_address = {};  ///< where it is reached; empty: as on record
  /// Which start of the member that it talks to it has on record; none: it has no start, or other data.
  RunId recorded_run = {};
  /// If it is new: of the last entry in the state that it begins with; zero: without one.
  Index state_index = {};
  Index membership_index = {};    ///< of the log entry that its membership comes from
  Index settled_membership = {};  ///< the same, of the newest membership that it knows to be committed
  MemoryLimit memory = {};        ///< for the node; consensus ignores it

  bool remembers(RunId run) const { return std::find(runs.begin(), runs.end(), run) != runs.end(); }
  friend bool operator==(const PeerInfo&, const PeerInfo&) = default;
};

}  // namespace holdfast::raft
