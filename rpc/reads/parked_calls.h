#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/node.h"
#include "node/watch/change_tracker.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

class ClusterMonitor;

/// The calls on a member that wait for a change: blocking reads, Locks.inspect and Cluster.endpoints.
/// Thread: the loop's.
class ParkedCalls {
 public:
  /// Owner: the call. Destroying the ticket ends the wait.
  using Ticket = std::shared_ptr<void>;

  ParkedCalls(Loop& loop, node::Node& node, ClusterMonitor& monitor)
      : loop_(loop), node_(node), monitor_(monitor) {}
  ParkedCalls(const ParkedCalls&) = delete;
  ParkedCalls& operator=(const ParkedCalls&) = delete;

  /// Runs `wake` once: when the subject changes above revision `after`, when `limit` has passed, or when this
  /// member loses its leader, falls behind or stops. Thousands of calls can wake together, so `wake` should
  /// only add a task to the fair queue. It also runs if `is_revoked` returns true after a change of the
  /// users. Requires: !is_stopping().
  [[nodiscard]] Ticket await_change(const node::Subject& subject, Revision after, Duration limit,
                                    Callback<void()> wake, Callback<bool()> is_revoked = {});
  /// Runs `wake` once: when endpoints() changes, or when this member stops. Requires: !is_stopping().
  [[nodiscard]] Ticket await_endpoints(Callback<void()> wake);

  /// The members' client endpoints, sorted and unique. Empty until a leader is known. The list is not updated
  /// without a leader, because a removed or partitioned member would direct clients to former members.
  const std::vector<std::string>& endpoints();

  /// ClusterMonitor calls this for the conditions that produce no events: the freshness, the endpoints and
  /// the revocations.
  void update(bool is_stale);
  bool empty() const { return for_change_.empty() && for_endpoints_.empty(); }

  /// Wakes all calls.
  void stop();
  bool is_stopping() const { return is_stopping_; }

 private:
  struct Parked;
  using List = std::list<Parked*>;

  static void wake_all(List& calls);
  void update_endpoints();
  void wake_revoked();

  Loop& loop_;
  node::Node& node_;
  ClusterMonitor& monitor_;
  List for_change_;
  List for_endpoints_;
  std::vector<std::string> endpoints_;
  std::uint64_t users_revision_ = 0;  // at the last update
  bool was_stale_ = false;            // at the last update
  bool is_stopping_ = false;
};

}  // namespace holdfast::rpc
