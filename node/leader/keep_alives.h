#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/callback.h"
#include "base/claim_verdict.h"
#include "base/counters.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "node/earliest.h"
#include "node/leader/lease_clock.h"
#include "state/machine.h"

namespace holdfast::node {

/// The result of a renewal for one lease.
struct KeptAlive {
  LeaseId lease;
  milliseconds ttl{0};  ///< zero: the lease has ended or never existed, or its claim is lost
  ClaimVerdict claim = {};
  bool is_undecided = false;  ///< only with IfUndecided::kReport
};

/// What a renewal does about a lease whose end is in the log, but not applied yet.
enum class IfUndecided : std::uint8_t { kWait, kReport };

/// Prepares KeepAlives::renew(). `claims` is empty, or has an entry for each lease.
std::vector<KeptAlive> judge_claims(const state::Machine& machine, const std::vector<LeaseId>& leases,
                                    const std::vector<ClaimBelief>& claims, ClusterTime now);

/// Renewals that a leader, confirmed since they came, may now carry out; and those among them that wait for
/// the fate of a lease whose end is in the log undecided: no lease is renewed that has ended.
class KeepAlives {
 public:
  using Done = Callback<void(Result<std::vector<KeptAlive>>)>;

  /// `renewed` counts leases.
  KeepAlives(LeaseClock& clock, Counter& renewed) : clock_(clock), renewed_(renewed) {}

  /// Renews the leases whose claims are not lost, and sets their `ttl`.
  /// Requires: leadership was confirmed since the call came, and this term's no-op is applied.
  void renew(std::vector<KeptAlive> leases, Instant deadline, Instant now, Done done,
             IfUndecided if_undecided = IfUndecided::kWait);
  /// An end of that lease was decided: whoever waits for it goes on.
  void end_decided(LeaseId lease, Instant now);

  void expire(Instant now);
  void fail_all(const Error& why);
  Instant due() const { return earliest_.due(); }

 private:
  struct Call {
    std::vector<KeptAlive> answers;
    std::size_t undecided = 0;  ///< answers still missing
    Instant deadline;
    Done done;
  };
  struct Missing {
    std::uint64_t call = 0;
    std::size_t answer = 0;
  };
  /// Returns: false if it must wait.
  bool answer(KeptAlive& answer, Instant now);

  LeaseClock& clock_;
  Counter& renewed_;
  std::map<std::uint64_t, Call> calls_;  // only those that wait
  std::multimap<LeaseId, Missing> missing_;
  std::uint64_t last_id_ = 0;
  Earliest earliest_;
};

}  // namespace holdfast::node
