#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/held/lease_keeper.h"
#include "client/held/lease_state.h"
#include "net/alarm.h"

namespace holdfast::sdk {

/// Keeps the leases of released locks for a short time. A busy client reuses them for any lock, so a lock
/// cycle costs two writes instead of four. Thread: the I/O thread.
class IdleLeases {
 public:
  IdleLeases(net::EventLoop& loop, LeaseKeeper& keeper, Callback<void(LeaseId)> revoke);

  /// Requires: the release is confirmed, and no request under the lease had an unknown outcome.
  void add(const LeaseState& released, milliseconds ttl);
  /// Returns: the state of a lease that the keeper is renewing, or null.
  std::shared_ptr<LeaseState> take(milliseconds ttl);

  /// A lease is not reused while a claim names it in `around`, because that could report a false deadlock.
  void pin(const std::vector<LeaseId>& leases);
  void unpin(const std::vector<LeaseId>& leases);

  void revoke_all() { revoke_due(kNever); }

 private:
  struct Idle {
    std::shared_ptr<LeaseState> state;  // owners: this entry and the keeper
    milliseconds ttl;
    Instant revoke_at;
  };

  void revoke_due(Instant time);

  LeaseKeeper& keeper_;
  Callback<void(LeaseId)> revoke_;
  std::list<Idle> idle_;  // the most recent first
  std::map<LeaseId, std::size_t> pins_;
  net::Alarm alarm_;
  bool is_alarm_set_ = false;
};

}  // namespace holdfast::sdk
