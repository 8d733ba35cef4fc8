#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "node/bounds.h"
#include "node/history/history_limits.h"
#include "node/initial_users.h"
#include "raft/core.h"
#include "state/feature_level.h"

namespace holdfast::node {

struct Options {
  raft::Options raft;
  ClusterId cluster;
  std::string name;             ///< of this member
  std::string client_endpoint;  ///< where clients reach it; announced through the log
  /// The cluster has moved, so the client endpoints in its log may belong to the cluster that it was copied
  /// from.
  bool has_moved = false;
  /// The highest that this member supports; lower only in tests. state/feature_level.h
  std::uint16_t feature_level = state::kSupportedLevel;
  bool hold_feature_level = false;  ///< the cluster's is not to rise: announced_level()
  /// Told once if a newer version wrote what this one does not understand. Nothing is applied from then on,
  /// so that this member does not part from the others; its process is to end.
  std::function<void(const Error&)> outdated;
  /// Told once if this member's state is not what a majority of the voters has. Nothing is applied from then
  /// on; its process is to end at once, and not to come back with that state.
  std::function<void(const Error&)> state_differs;
  /// Told once if this member's data is a copy from when it was the only voter, and has been written to alone
  /// since. Its process is to end at once.
  std::function<void(const Error&)> diverged;
  /// Called once if this member has no usable checkpoint, and cannot get one from the leader. Its process
  /// must exit.
  std::function<void(const Error&)> unrepairable;
  /// Called once if a snapshot is installed on disk, but not in memory. The owner must destroy the node and
  /// start a new node from the disk, with the given repair_not_before.
  std::function<void(Instant repair_not_before)> reload;
  Instant repair_not_before;
  Duration checkpoint_interval = std::chrono::seconds(5);
  std::size_t checkpoint_after_bytes = 8 << 20;  ///< of log since the last checkpoint: then it is due at once
  /// Of the configuration, what one checkpoint brings up at most: until it is durable it is all in memory,
  /// and on the disk twice.
  std::size_t checkpoint_config_rows = 16 * 1024;
  std::size_t checkpoint_config_bytes = 16 << 20;
  std::size_t history_memory_bytes = 4 << 20;
  HistoryLimits history;
  milliseconds unreachable_after{0};  ///< see state::ExpireChecks::unlist_after
  milliseconds last_known_age{0};  ///< how long a lost instance can be a last known instance; zero: no limit
  /// The limits of the time for which a restored cluster grants no locks: see node/migration/lock_pause.h.
  milliseconds min_lock_pause{0};
  milliseconds max_lock_pause{0};
  /// Unix time: for people, and so that the numbers of a restored cluster are above those of every earlier
  /// one that was founded with the same backup. It may be wrong, and may jump. None: zero.
  std::function<WallTime()> wall_clock;
  WallTime earliest_wall_time{0};         ///< a clock that shows less was never set, and corrects nothing
  std::uint64_t log_entries_kept = 100;   ///< below the newest checkpoint, though no member needs them
  std::size_t log_bytes_kept = 64 << 20;  ///< at most, for members that lag or are away
  std::size_t snapshot_piece_bytes = 256 << 10;
  Duration snapshot_patience =
      std::chrono::seconds(30);  ///< with one that is sent a checkpoint and gets no further
  /// Returns the instant until which this member may have unread renewals because it is overloaded. Leases
  /// get a grace period until then: see LeaseClock::to_end(). Empty: the member is never overloaded.
  std::function<Instant(Instant now)> busy_until;
  /// Returns: the memory that clients leave for the second state while a snapshot is installed.
  std::function<std::uint64_t()> spare_memory = [] { return UINT64_MAX; };
  Bounds bounds;
  std::optional<InitialUsers> initial_users;  ///< nothing: a new cluster has no users
};

}  // namespace holdfast::node
