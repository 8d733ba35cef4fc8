#pragma once

#include <cstdint>
#include <optional>

#include "base/claim_verdict.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"

namespace holdfast::session {

/// Until when a lease is safe if a request that was sent at `sent_at` found `ttl` left.
///
/// The cluster counts from the arrival of the request, which is later. A margin of 10% covers two clocks that
/// are each off by 5%. Instants come from a clock that keeps running while the machine is suspended.
Instant safe_until(Instant sent_at, milliseconds ttl);

/// What one attempt of a renewal states about a lease.
struct Renewal {
  Instant sent_at;
  ClaimBelief claim = {};
  bool has_instance = false;   ///< a registration had succeeded
  std::uint64_t sequence = 0;  ///< of the newest request that had succeeded
};

/// What the response to a renewal reports about one lease.
struct RenewalResult {
  milliseconds ttl{0};  ///< zero: the lease was not extended
  ClaimVerdict claim = {};
  std::uint32_t instances = 0;
  std::uint64_t sequence = 0;  ///< the highest that the cluster has applied
};

/// What a renewal means for the user of the lease.
struct Renewed {
  ClaimVerdict claim = {};           ///< kNone if it concerns an older belief, or was overtaken
  bool is_instance_missing = false;  ///< another client has deregistered or replaced the instance
  bool is_outdated = false;          ///< the cluster may lack an acknowledged request, as after a restore
};

/// A lease as its client sees it: how long it is safe, when to renew it, and the numbers of its requests.
///
///     kRenewing <--release-- kGuarding --not renewed in time--> kLapsed
///         |   \---guard()------^  |
///         +-----------------------+--> kEnded (expired, revoked or unlocked) | kRefuted (its claim is lost)
///
/// Several attempts of a renewal can be open, and their responses can arrive in any order.
/// Ref: docs/internals/client-protocol.md, "Renewing leases"
class Lease {
 public:
  enum class State { kRenewing, kGuarding, kLapsed, kEnded, kRefuted };

  /// `sent_at`: when the first attempt of the grant was sent.
  Lease(LeaseId id, milliseconds ttl, Instant sent_at);

  LeaseId id() const { return id_; }
  milliseconds ttl() const { return ttl_; }
  State state() const { return state_; }
  bool is_over() const { return state_ != State::kRenewing && state_ != State::kGuarding; }
  Instant until() const { return session::safe_until(renewed_at_, ttl_); }
  /// Returns: zero if the lease is not safe.
  Duration safe_for(Instant now) const;
  /// Whether another acquisition may use the lease. Requires: its last claim is released.
  bool is_reusable(Instant now) const;
  /// When to revoke a lease that has been idle `since` then. Ask again at that time and after each renewal.
  /// `is_spare`: the client has no newer idle lease with this TTL.
  Instant idle_until(Instant since, bool is_spare) const;

  // --- Renewals

  /// When to start the next attempt. kNever while an attempt is open and not late.
  Instant due() const { return due_; }
  /// When due() or check_lapse() needs attention next.
  Instant next_event() const;
  /// After this time without a response, call attempt_failed(), but keep the attempt open.
  Duration late_after() const;
  /// After this time, close the attempt.
  Duration attempt_limit() const;
  void attempt_started() { due_ = kNever; }
  /// Returns: what to send.
  Renewal renewal(Instant now) const;
  /// The attempt has failed or is late. Call this at most once per attempt.
  void attempt_failed(Instant now);
  /// Returns: nullopt if the lease was not extended. Check is_over() then.
  std::optional<Renewed> answered(const Renewal& sent, const RenewalResult& result, Instant now);
  /// Returns: is_over().
  bool check_lapse(Instant now);
  /// Another request has found that the lease has ended.
  void end() { state_ = State::kEnded; }

  // --- Requests under the lease

  /// Returns: the number for a new request.
  std::uint64_t next_sequence() { return ++last_sequence_; }
  /// Sets what renewals state. With a token, the lease guards a lock.
  void believe(ClaimBelief claim);
  /// Makes a lapse final.
  void guard();
  /// A registration or a health report has succeeded.
  void instance_confirmed(std::uint64_t sequence);

 private:
  LeaseId id_;
  milliseconds ttl_;
  State state_ = State::kRenewing;

  Instant renewed_at_;  ///< when the newest acknowledged request was sent
  Instant due_;
  Duration round_trip_{0};  ///< of that request
  int failures_ = 0;        ///< of attempts in a row

  std::uint64_t last_sequence_ = 0;
  std::uint64_t confirmed_sequence_ = 0;
  bool has_instance_ = false;
  ClaimBelief claim_;
};

}  // namespace holdfast::session
