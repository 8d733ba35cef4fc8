#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "node/watch/change_tracker.h"
#include "rpc/call_options.h"
#include "rpc/methods/locks.h"
#include "state/access.h"

namespace holdfast::rpc {

/// The position of one lock request in the queue, read from this member's state. It works on followers and
/// needs no quorum, so it may be stale. Thread: the loop's.
class QueuePosition {
 public:
  QueuePosition(node::Node& node, const Gate& gate, const AcquireLock& request, const CallOptions& options);
  ~QueuePosition();
  QueuePosition(const QueuePosition&) = delete;
  QueuePosition& operator=(const QueuePosition&) = delete;

  /// Returns 1 for the next waiter. Returns 0 if the request is not queued, or if the caller is not allowed
  /// to make the request. Takes logarithmic time.
  std::size_t read();
  /// Runs `changed` once, while the next change of the lock is applied. Replaces an earlier callback.
  void on_change(Callback<void()> changed);

 private:
  node::Node& node_;
  const Gate& gate_;
  const lock::Acquire acquire_;
  const std::vector<state::Use> uses_;
  const std::shared_ptr<const Caller> caller_;  // owners: see CallOptions
  UserId user_;
  node::ChangeTracker::Id subscription_ = 0;
};

}  // namespace holdfast::rpc
