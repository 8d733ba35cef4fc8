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
#include "client/cpp/held/lease_keeper.h"
#include "client/cpp/held/lease_state.h"
#include "net/alarm.h"

namespace holdfast::sdk {

/// Keeps the leases of finished claims, so that the next request for any lock is granted in one write.
/// Ref: docs/internals/client-protocol.md, "Reusing a lease". Thread: the I/O thread.
class IdleLeases {
 public:
  struct Idle {
    std::shared_ptr<session::Lease> lease;  // owners: this entry and the keeper
    std::shared_ptr<LeaseState> state;      // the same owners
    Instant since;
  };

  IdleLeases(net::EventLoop& loop, LeaseKeeper& keeper, Callback<void(LeaseId)> revoke);

  /// Requires: session::Claim::released() has allowed the reuse.
  void add(std::shared_ptr<session::Lease> lease, const LeaseState& released);
  /// Returns: a lease that the keeper is renewing, if there is one with this TTL.
  /// A grant `outlasts_release` if it has a run or a minimum hold time. Such a request gets no spare, so that
  /// during an outage it fails at its lease, before an ambiguous attempt can block the job.
  std::optional<Idle> take(milliseconds ttl, bool outlasts_release);

  /// A lease is not reused while a pending request names it in `inside` or `around`, because the request
  /// would appear to be nested in an unrelated hold.
  void pin(const std::vector<LeaseId>& leases);
  void unpin(const std::vector<LeaseId>& leases);

  void revoke_all();

 private:
  /// Gives up the leases whose idle time is over.
  void review();
  void review_at(Instant time);
  void give_up(const session::Lease& lease);

  LeaseKeeper& keeper_;
  Callback<void(LeaseId)> revoke_;
  std::list<Idle> idle_;  // the most recent first
  std::map<LeaseId, std::size_t> pins_;
  net::Alarm alarm_;
  Instant next_review_ = kNever;
};

}  // namespace holdfast::sdk
