#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "client/cpp/session/lease.h"

namespace holdfast::session {

/// The requests that remove what a claim may have left in the cluster. Retry them for one TTL.
struct Cleanup {
  enum class First { kNothing, kCancel, kRelease };
  LeaseId lease = {};  ///< revoke it last. Zero: the lease has ended, and nothing is left.
  First first = First::kNothing;
  std::uint64_t sequence = 0;  ///< for kCancel
};

/// One acquisition of a lock, from the request to the release. After each input, the caller does what the
/// state requires. An input that does not apply to the state is ignored, because responses can be late.
///
///     kLeasing --> kRequesting <--> kWaiting
///        ^             |  ^            |
///        |             v  | disproved  v
///     kRestarting <--- kGranted <------+        kRestarting also follows kRequesting and kWaiting
///                        | ^
///                        | +--> kStartingRun
///                        v
///           kLost <--- kHeld ---> kReleasing ---> kFinished
///
/// Ref: docs/internals/client-protocol.md, "Locks"
class Claim {
 public:
  enum class State {
    kLeasing,      ///< Take an idle lease or grant one, and call use().
    kRequesting,   ///< Send the request, and repeat it after temporary and ambiguous failures.
    kWaiting,      ///< The claim is queued. A request that waits for the grant may stay open.
    kGranted,      ///< Call accept() now, after each renewal, and at give_back_at().
    kStartingRun,  ///< Send locks/startRun, and repeat it until give_back_at().
    kRestarting,   ///< Call withdraw(), and continue with a new lease.
    kHeld,
    kLost,  ///< Report the loss, and call withdraw().
    kReleasing,
    kFinished,
  };
  enum class Downgrade { kNone, kUncertain, kDone };

  /// `attempt` must be higher than that of every earlier claim of the client.
  /// `defers_run`: the request has `once` and `queue`.
  explicit Claim(std::uint64_t attempt, bool defers_run = false)
      : attempt_(attempt), defers_run_(defers_run) {}

  State state() const { return state_; }
  /// Whether the application is still waiting for the lock.
  bool is_pending() const { return state_ < State::kHeld; }
  /// Null in kLeasing, after withdraw(), and for a nested reader.
  const std::shared_ptr<Lease>& lease() const { return lease_; }
  std::uint64_t attempt() const { return attempt_; }
  std::uint64_t sequence() const { return sequence_; }
  bool defers_run() const { return defers_run_; }  ///< for the request
  Token token() const { return token_; }
  Downgrade downgrade() const { return downgrade_; }
  bool is_lease_reused() const { return is_lease_reused_; }
  /// Whether a request was sent under the current lease.
  bool has_requested() const { return has_requested_; }
  /// Whether a grant may have happened that the application never received, which uses up a `once` run.
  bool may_have_been_granted() const { return may_have_lost_grant_ || open_requests_ > 0; }
  /// Whether that doubt concerns the current lease.
  bool has_open_requests() const { return open_requests_ > 0; }
  Instant give_back_at() const { return give_back_at_; }

  // --- Until the grant

  void use(std::shared_ptr<Lease> lease, bool is_reused);
  void request_sent();
  /// One request had no effect, for example because its member had no leader.
  void request_failed() { open_requests_ = std::max(open_requests_ - 1, 0); }
  /// No request under the current lease was granted.
  void requests_settled() { open_requests_ = 0; }
  /// Call after request_failed(). Returns: true if the application must receive the error.
  bool rejected(Errc error);
  /// Call if rejected() has returned true. Returns: whether another claim may reuse the lease. Otherwise call
  /// withdraw().
  bool finish_rejected(Errc error, Instant now);
  void queued();
  void granted(Token token, Instant now, bool is_run_started = false);
  void run_started();
  /// locks/startRun has failed for good. Returns: true if the application must receive the error.
  bool run_rejected(Errc error);
  /// The grant is that of an outer hold. Leaves the lease, and continues in kLeasing.
  Cleanup granted_nested();
  /// The outer hold is confirmed. The claim then holds without a lease of its own.
  void accept_nested(Token token);
  /// Returns: true if the lock is held now, and the application may start its work.
  bool accept(Instant now);

  // --- At any time

  void renewed(const Renewed& renewed, Instant now);
  /// The lease is over, or the cluster has rejected the token.
  void lost();
  /// Leaves the lease. In kRestarting the claim continues in kLeasing, and otherwise it is finished.
  Cleanup withdraw();

  // --- While the lock is held

  /// `token` is that of the shared hold with kDone, and is otherwise ignored.
  void set_downgrade(Downgrade downgrade, Token token = {});
  /// The lock is lost. The lease is left to expire, so that the work has time to stop.
  void maximum_hold_ended();
  void begin_release();
  /// The cluster has confirmed that the hold is over. Returns: whether another claim may reuse the lease.
  bool released(Instant now);

 private:
  void publish();
  void forget_grant(State next);

  const std::uint64_t attempt_;
  const bool defers_run_;
  State state_ = State::kLeasing;
  Downgrade downgrade_ = Downgrade::kNone;
  bool may_have_lost_grant_ = false;  ///< under an earlier lease

  // These belong to the current lease.
  std::shared_ptr<Lease> lease_;  // owners: this claim, and the code that renews the lease
  bool is_lease_reused_ = false;
  std::uint64_t sequence_ = 0;
  bool has_requested_ = false;
  int open_requests_ = 0;  ///< sent, and not known to have had no effect
  Token token_;
  Token run_token_;  ///< the grant for which the cluster has recorded the run
  Instant give_back_at_ = kNever;
};

}  // namespace holdfast::session
