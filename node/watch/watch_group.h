#pragma once

#include <cstddef>
#include <list>

#include "node/watch/watch_hub.h"

namespace holdfast::node {

/// Watches of keys that share one stream, and therefore stall together. They share limits on memory, so that
/// a stalled stream does not hold a batch for each watch. Only ConfigWatchers uses the fields.
struct WatchGroup {
  /// Reads of the checkpoint that may be in progress or not yet taken.
  static constexpr std::size_t kMaxReads = 4;
  /// All queues of the group together may hold as much as this many queues of single watches.
  static constexpr std::size_t kMaxFullQueues = 16;

  std::size_t watches = 0;
  std::size_t reads = 0;
  std::list<WatchId> waiting;  ///< for a read, in order of arrival; some may be closed
};

}  // namespace holdfast::node
