#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <optional>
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
  struct Idle {
    std::shared_ptr<session::Lease> lease;  // owners: this entry and the keeper
    std::shared_ptr<LeaseState> state;      // the same owners
    Instant revoke_at;
  };

  IdleLeases(net::EventLoop& loop, LeaseKeeper& keeper, Callback<void(LeaseId)> revoke);

  /// Requires: session::Claim::released() has allowed the reuse.
  void add(std::shared_ptr<session::Lease> lease, const LeaseState& released);
  /// Returns: a lease that the keeper is renewing, if there is one with this TTL.
  std::optional<Idle> take(milliseconds ttl);

  /// A lease is not reused while a claim names it in `around`, because that could report a false deadlock.
  void pin(const std::vector<LeaseId>& leases);
  void unpin(const std::vector<LeaseId>& leases);

  void revoke_all() { revoke_due(kNever); }

 private:
  void revoke_due(Instant time);

  LeaseKeeper& keeper_;
  Callback<void(LeaseId)> revoke_;
  std::list<Idle> idle_;  // the most recent first
  std::map<LeaseId, std::size_t> pins_;
  net::Alarm alarm_;
  bool is_alarm_set_ = false;
};

}  // namespace holdfast::sdk
