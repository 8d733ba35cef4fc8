#pragma once

#include <kj/async.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/calls/requests.h"
#include "client/held/lease_state.h"
#include "client/held/lock_request.h"
#include "client/held/outer_hold.h"
#include "client/link/engine.h"
#include "client/session/retry.h"
#include "holdfast/lock.h"

namespace holdfast::sdk {

struct HeldLock {
  std::uint64_t number = 0;  ///< of the claim's task
  std::uint64_t guard = 0;   ///< a reentrant claim has several
  std::string name;
  Token granted_token;
  std::shared_ptr<LeaseState> lease;  // owners: the claim and the guard that the user holds
  bool is_nested = false;
  /// Only for a read guard of an exclusive claim, whose token changes with a downgrade.
  std::shared_ptr<const std::atomic<Token>> read_token = {};  // owners: the claim and its read guards

  Token token() const { return read_token ? read_token->load() : granted_token; }
};

struct ReleaseOptions {
  std::string successor = {};  ///< of a leader
  bool cancel = false;         ///< also clears the minimum hold time
};

/// One wish to have a lock, under a lease of its own, from asking until release.
///
///     waiting --granted--> held --release | lost--> over
///     waiting --refused | time over | given up--> over
///
/// A connection that breaks while it waits changes nothing: it asks again for the same (lock, lease) and
/// meets its own place in the queue. A lease that ends while it waits costs the place: it begins anew. What
/// is given up leaves nothing behind: the claim is cancelled and the lease revoked, until a member says so or
/// the lease is over anyway.
///
/// A nested reader revokes its own lease when it is granted, and follows an OuterHold instead.
/// Thread: the I/O thread.
class LockClaim final : public Task {
 public:
  LockClaim(Engine& engine, std::uint64_t number, LockWish wish);
  ~LockClaim() noexcept(false) override;

  /// Errors: kLockHeld, kWaitTimedOut, kCancelled, kUnavailable, kUnknown (given up, but it may be granted
  /// until that was said). After an error the claim discards itself.
  kj::Promise<Result<HeldLock>> acquire();
  /// Another guard, for the thread that holds it. Errors: kInvalidArgument, if it wishes for more than it
  /// has.
  Result<HeldLock> enter_again(std::uint64_t guard, const LockWish& wish);
  /// With the last guard: releases, gives up the lease, and discards the claim. With the last write guard:
  /// downgrades. Errors: kNotHolder, kUnavailable, kUnknown.
  kj::Promise<Result<void>> release(std::uint64_t guard, ReleaseOptions options);

  /// The cluster has reported that `token` does not hold the lock.
  void token_rejected(Token token);

  void close() override;
  void cancel_wait() override;

 private:
  using Held = Result<HeldLock>;
  enum class State { kWaiting, kHeld, kOver };
  /// A claim that is or may be downgraded accepts no write guard.
  enum class Downgrade { kNone, kUncertain, kDone };
  struct Guard {
    std::function<void(const client::Error&)> on_lost;
    bool is_reader;
  };

  /// Ends a limited wait in whichever step it is.
  kj::Promise<Held> end_of_wait();
  kj::Promise<Held> end_after_grace();
  /// Reports kUnknown instead of a rejection if this request may have used up its `once` run.
  Error with_honest_outcome(Error error) const;
  kj::Promise<Held> with_idle_lease();
  kj::Promise<Held> with_new_lease();
  /// Requires: the keeper renews the lease of `lease_state_`.
  kj::Promise<Held> request_lock();
  kj::Promise<Error> all_refuse();
  kj::Promise<Held> queue();
  kj::Promise<Held> wait_over(kj::Own<Link> link);
  Exchange<LockGrant> ask(const Attempt& attempt);
  kj::Promise<Held> after_attempt(Link& link, Result<LockGrant> outcome, bool silent, Instant sent_at);
  kj::Promise<Held> rejected(Error error);
  kj::Promise<Held> granted(LockGrant grant, bool is_renewed = false);
  kj::Promise<Held> granted_nested(LockGrant grant);
  Held start_holding(Token token);
  kj::Promise<Held> try_once();
  kj::Promise<Held> after(Duration pause, kj::Promise<Held> (LockClaim::*step)());
  kj::Promise<void> listen_for_resignation(std::uint64_t seen);
  /// Returns: whether it was held.
  bool stop_holding();
  bool needs_downgrade() const;
  bool can_reuse_lease() const;
  kj::Promise<Result<void>> downgrade();
  Result<void> downgraded(Result<Token> token, bool is_retry);
  /// Releases or cancels the claim in the cluster, without revoking the lease.
  kj::Promise<Result<void>> end_hold(const ReleaseOptions& options);
  kj::Promise<Result<void>> send_release(const std::string& successor, Instant deadline);

  /// Until when a member has to be reached.
  Instant reach_deadline() const;
  /// Whether it waits on after such an error, of which the user is told if an outage begins with it.
  bool outlasts(const Error& why);
  void outage_ended();
  void tell_outage(std::optional<client::Error> why);
  bool time_is_over() const;
  void lease_lost(Error why);
  void forget_lease();
  void discard();
  void abandon();
  void leave_nothing();
  void revoke_when_granted();
  void release_remote_claim(bool cancel);
  Claim remote_claim() const { return {name_, lease_, number_}; }
  Error named(Errc code, const std::string& message) const;

  Engine& engine_;
  const std::uint64_t number_;  ///< also the attempt's number
  const LockWish wish_;
  const std::string& name_ = wish_.name;
  const client::LockOptions& options_ = wish_.options;
  const Instant deadline_;  ///< of the wait in the queue; kNever: as long as it takes

  State state_ = State::kWaiting;
  bool asked_ = false;  ///< under the present lease: there may be a claim
  LeaseId lease_;       ///< the claim's own lease; none for a nested reader
  Token token_;
  int possible_grants_ = 0;    ///< the attempts under the present lease that the cluster has not rejected
  bool was_repeated_ = false;  ///< a delayed copy of a request may still arrive
  bool may_have_lost_grant_ = false;         ///< under an earlier lease
  std::shared_ptr<LeaseState> lease_state_;  // owners: see HeldLock
  std::map<std::uint64_t, Guard> guards_;
  Downgrade downgrade_ = Downgrade::kNone;
  std::shared_ptr<std::atomic<Token>> read_token_;  // owners: see HeldLock
  std::unique_ptr<OuterHold> outer_;                ///< of a nested reader
  std::optional<ReleaseOptions> releasing_;         ///< while the last guard's release is in progress
  bool is_closed_ = false;  ///< the release that close() started uses the claim until the engine ends
  /// Since the cluster was last seen to be in order.
  std::optional<session::Retry> trouble_;
  bool in_outage_ = false;  ///< which the wait outlasts, and the user was told of
  std::optional<kj::ForkedPromise<Result<Granted>>> granting_;  ///< while the lease is being requested
  kj::Own<kj::PromiseFulfiller<void>> cancelled_;
  kj::Own<kj::PromiseFulfiller<void>> lost_;
  kj::Promise<void> reached_again_ = nullptr;
  kj::Promise<void> listening_ = nullptr;
  kj::Promise<void> following_outer_ = nullptr;
  kj::Promise<void> retrying_downgrade_ = nullptr;
};

}  // namespace holdfast::sdk
