#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "node/watch/watch_hub.h"

namespace holdfast::node {

/// The WatchHub's watches of claim groups. Locks have no history, so a watch that falls behind starts again
/// with a snapshot.
class ClaimWatchers {
 public:
  /// `notify` is called when a watch has something to take.
  ClaimWatchers(const state::Machine& machine, const Bounds& bounds, std::function<void(WatchId)> notify)
      : machine_(machine), max_queue_bytes_(bounds.watch_queue_bytes), notify_(std::move(notify)) {}

  void open(WatchId id, lock::ClaimGroup group);
  /// Returns false if `id` is not a watch of claims.
  bool close(WatchId id);
  ClaimsBatch take(WatchId id);
  void count(Held& held) const;

  void on_change(const lock::Change& change);
  /// The machine has changed without events.
  void replaced();

 private:
  struct Watcher {
    lock::ClaimGroup group = 0;
    bool needs_snapshot = true;  // if true, the queue is empty
    std::vector<ClaimReport> queue = {};
    std::size_t queue_bytes = 0;
  };

  ClaimsBatch snapshot(lock::ClaimGroup group) const;

  const state::Machine& machine_;
  const std::size_t max_queue_bytes_;
  const std::function<void(WatchId)> notify_;
  std::map<WatchId, Watcher> watchers_;
  std::set<std::pair<lock::ClaimGroup, WatchId>> by_group_;
};

}  // namespace holdfast::node
