#pragma once

#include <kj/async.h>

#include <atomic>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/calls/lock_requests.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/held/lease_state.h"
#include "client/cpp/held/lock_request.h"
#include "client/cpp/held/outer_hold.h"
#include "client/cpp/link/engine.h"
#include "client/cpp/session/claim.h"
#include "client/cpp/session/retry.h"
#include "holdfast/lock.h"

namespace holdfast::sdk {

struct HeldLock {
  std::uint64_t number = 0;  ///< of the claim's task
  std::uint64_t guard = 0;   ///< a reentrant claim has several
  std::string name;
  Token granted_token;
  std::shared_ptr<LeaseState> lease;  // owners: the claim and the guard that the user holds
  bool is_nested = false;
  std::vector<std::uint64_t> outer = {};  ///< as in LockWish
  /// Only for a read guard of an exclusive claim, whose token changes with a downgrade.
  std::shared_ptr<const std::atomic<Token>> read_token = {};  // owners: the claim and its read guards

  Token token() const { return read_token ? read_token->load() : granted_token; }
};

struct ReleaseOptions {
  std::string successor = {};  ///< of a leader
  bool cancel = false;         ///< also clears the minimum hold time
};

/// One call of lock() or campaign(), from the request until the release. session::Claim makes the decisions.
/// This class sends the requests, waits out outages, and notifies the guards.
///
/// A nested reader revokes its own lease when it is granted, and follows an OuterHold instead.
/// Thread: the I/O thread.
class LockClaim final : public Task {
 public:
  LockClaim(Engine& engine, std::uint64_t number, LockWish wish);

  /// Errors: kLockHeld, kWaitTimedOut, kCancelled, kUnavailable, kUnknown (given up, but it may be granted
  /// until that was said). After an error the claim discards itself.
  kj::Promise<Result<HeldLock>> acquire();
  /// Whether the application has a guard of this claim, even a lost one, for one of the requested locks.
  bool guards_any_of(const LockWish& wish) const {
    return !guards_.empty() && wish_.claim().meets(wish.claim());
  }
  /// Another guard for the holder. Errors: kInvalidArgument if the request needs more than the hold has;
  /// kNotHolder.
  Result<HeldLock> enter_again(std::uint64_t guard, const LockWish& wish);
  /// With the last guard: releases, gives up the lease, and discards the claim. With the last write guard:
  /// downgrades. Errors: kNotHolder, kUnavailable, kUnknown.
  kj::Promise<Result<void>> release(std::uint64_t guard, ReleaseOptions options);

  /// Done when the lock is lost. Errors: kCancelled when the guard is released.
  kj::Promise<Result<void>> wait_lost(std::uint64_t guard);
  static Result<void> released_before_loss() { return fail(Errc::kCancelled, "the lock was released"); }

  /// For the release or the revocation that ends the hold.
  void set_end_reason(client::EndReason reason);

  /// The cluster has reported that `token` does not hold the lock.
  void token_rejected(Token token);

  /// Remembers a leader's newest value, to proclaim it again after a restore.
  void proclaimed(Proclamation proclamation);

  void close() override;
  void cancel_wait() override;

 private:
  using Held = Result<HeldLock>;
  using Reply = Result<LockGrant>;
  using State = session::Claim::State;
  using Downgrade = session::Claim::Downgrade;
  struct Guard {
    explicit Guard(const LockWish& request)
        : on_lost(request.options.on_lost),
          is_reader(request.options.shared),
          interrupt(request.interrupt),
          outlasts_close(request.outlasts_close) {}

    std::function<void(const client::Error&)> on_lost;
    bool is_reader;
    std::function<void()> interrupt;
    bool outlasts_close;
    std::list<kj::Own<kj::PromiseFulfiller<Result<void>>>> waits;  ///< of wait_lost()

    void end_waits(const Result<void>& result) {
      for (auto& wait : waits) wait->fulfill(kj::cp(result));
    }
  };

  // Until the grant: lock_claim_acquire.cc.

  /// Logs once if the requester holds a requested lock. Unless the request `is_queued`, the modes decide.
  void warn_of_own_holder(bool is_queued);
  /// Ends a limited wait in whichever step it is.
  kj::Promise<Held> end_of_wait();
  kj::Promise<Held> end_after_grace();
  /// Reports kUnknown instead of a rejection if this request may have used up its `once` run.
  Error with_honest_outcome(Error error) const;
  /// Does what the state of the claim requires, until the lock is held or the request has failed.
  kj::Promise<Held> advance();
  kj::Promise<Held> grant_new_lease();
  void use(std::shared_ptr<session::Lease> lease, std::shared_ptr<LeaseState> state, bool is_reused);
  kj::Promise<Held> restart();
  kj::Promise<Error> all_refuse();
  kj::Promise<Held> request();
  kj::Promise<Reply> try_once();
  kj::Promise<Reply> queue();
  kj::Promise<Reply> wait_over(kj::Own<Link> link);
  Exchange<LockGrant> ask(const Attempt& attempt);
  kj::Promise<Reply> after_failure(Link& link, LinkFailure failure, Instant sent_at);
  kj::Promise<Held> rejected(Error error);
  kj::Promise<Held> start_run();
  kj::Promise<Held> granted_nested(LockGrant grant);
  void renewed(const session::Renewed& news);
  /// Done when a renewal or the loss of the lease requires the next step.
  kj::Promise<void> interrupted();
  template <typename T>
  kj::Promise<T> after(Duration pause, kj::Promise<T> (LockClaim::*step)());
  /// Until when a member has to be reached.
  Instant reach_deadline() const;
  /// Whether it waits on after such an error, of which the user is told if an outage begins with it.
  bool outlasts(const Error& why);
  void outage_ended();
  void tell_outage(std::optional<client::Error> why);

  // From the grant on: lock_claim.cc.

  Held start_holding();
  kj::Promise<void> watch_election(std::uint64_t seen);
  /// Acts on a request to resign and on a lost value. Returns: false if the report must be read again.
  kj::Promise<bool> check_election(const client::LockReport& report);
  void stop_holding();
  bool is_shared() const { return options_.shared || claim_.downgrade() != Downgrade::kNone; }
  bool needs_downgrade() const;
  kj::Promise<Result<void>> downgrade();
  Result<void> downgraded(Result<Token> token);
  /// Releases or cancels the claim in the cluster, without revoking the lease.
  kj::Promise<Result<void>> end_hold();
  kj::Promise<Result<void>> send_release(const std::string& successor, Instant deadline);
  /// Keeps the lease for reuse, or gives it up.
  void hold_ended(const Result<void>& result);
  void lease_lost(Error why);
  void end_maximum_hold();
  /// Requires: the work has stopped.
  void release_overdue();
  void report_loss(const Error& why);
  /// Notifies the work in the ways that bypass the executor.
  void signal_loss(const Error& why);
  void discard();
  void leave_nothing();
  void revoke_when_granted();
  /// Stops the renewals, and removes the claim and the lease in the background.
  void withdraw();
  void clean_up(const session::Cleanup& cleanup);
  LeaseId own_lease() const { return claim_.lease() ? claim_.lease()->id() : LeaseId(); }
  Claim remote_claim() const { return {name_, own_lease(), number_, claim_.sequence()}; }
  Error named(Errc code, const std::string& message) const;

  Engine& engine_;
  const std::uint64_t number_;  ///< also the attempt's number
  const LockWish wish_;
  const std::string& name_ = wish_.name;
  const client::LockOptions& options_ = wish_.options;
  const Instant deadline_;  ///< of the wait in the queue; kNever: as long as it takes

  session::Claim claim_{number_, options_.queue && !options_.once.empty()};
  std::shared_ptr<LeaseState> lease_state_;  // owners: see HeldLock
  std::map<std::uint64_t, Guard> guards_;
  std::shared_ptr<std::atomic<Token>> read_token_;  // owners: see HeldLock
  std::unique_ptr<OuterHold> outer_;                ///< of a nested reader
  ReleaseOptions release_options_;                  ///< of the last guard
  client::EndReason end_reason_;
  Proclamation proclamation_;
  bool is_asked_to_resign_ = false;
  Instant hold_ends_at_ = kNever;  ///< by the maximum hold time
  bool is_overdue_ = false;        ///< the maximum hold time has ended the hold
  bool has_warned_ = false;        ///< of its own holder
  bool is_closed_ = false;         ///< the release that close() started uses the claim until the engine ends
  /// Since the cluster was last seen to be in order.
  std::optional<session::Retry> trouble_;
  /// An outage that the wait outlasts, and that was reported to the user.
  enum class Outage { kNone, kUntilResponse, kUntilRenewal };
  Outage outage_ = Outage::kNone;
  std::optional<kj::ForkedPromise<Result<Granted>>> granting_;  ///< while the lease is being requested
  kj::Own<kj::PromiseFulfiller<void>> cancelled_;
  kj::Own<kj::PromiseFulfiller<void>> interrupt_;
  kj::Promise<void> listening_ = nullptr;
  kj::Promise<void> limiting_hold_ = nullptr;
  kj::Promise<void> following_outer_ = nullptr;
  kj::Promise<void> retrying_downgrade_ = nullptr;
};

}  // namespace holdfast::sdk
