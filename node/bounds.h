#pragma once

#include <cstddef>
#include <cstdint>

#include "base/limits.h"
#include "base/memory_limit.h"
#include "base/time.h"

namespace holdfast::node {

/// What callers and watchers may make one node hold in memory.
struct Bounds {
  /// Commands whose fate is not known yet. Those that the leader proposes itself come on top: they are few.
  std::size_t proposals = limits::kMaxPendingProposals;
  std::size_t proposal_bytes = limits::kMaxPendingProposalBytes;
  /// Queued for one watcher that follows, before it reads history instead.
  std::size_t watch_queue_bytes = limits::kMaxWatchQueueBytes;
  /// What the notification of one watcher of a service delays the service's next notifications by.
  Duration registry_pause_per_watcher = std::chrono::microseconds(500);
  MemoryLimit memory;
  /// For the old and the new state together. A larger snapshot is installed with Options::reload.
  std::uint64_t installation_bytes = UINT64_MAX;
  /// The log in memory plus the key history that no checkpoint contains yet. Above this, the leader delays
  /// writes until a checkpoint has freed memory.
  std::size_t checkpoint_backlog_bytes = SIZE_MAX;
};

/// What of that it holds. Never above the bounds when a turn of the loop is over.
struct Held {
  std::size_t proposals = 0;  ///< of callers
  std::size_t proposal_bytes = 0;
  std::uint64_t proposals_taken = 0;          ///< of callers, since the start
  std::size_t largest_watch_queue_bytes = 0;  ///< of those that follow
  std::size_t watches = 0;
  // Since the start.
  std::uint64_t proposals_failed = 0;    ///< dropped, or it is not known what became of them
  std::uint64_t reads_failed = 0;        ///< linearizable ones: the leader was not confirmed
  std::uint64_t slow_confirmations = 0;  ///< of the leader, for reads: they took 100 ms or more
};

}  // namespace holdfast::node
