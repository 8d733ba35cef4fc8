#include "client/held/lock_claim.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "client/calls/cluster_requests.h"
#include "client/calls/errors.h"
#include "client/calls/lock_requests.h"
#include "client/calls/requests.h"
#include "client/calls/wire.h"
#include "client/clock.h"

namespace holdfast::sdk {

namespace {

using session::Decision;
using session::Outcome;
using session::Repeat;

/// The service ends a wait by the cluster's time, which may run behind; the client adds this and ends it
/// itself.
constexpr milliseconds kGrace{500};
constexpr milliseconds kBeforeNewLease{50};
/// Between attempts of a wait that outlasts an outage, which may last for days.
constexpr milliseconds kDuringOutage{500};
constexpr milliseconds kBetweenLooks{100};
/// How long closing the client waits for the lease of a cancelled request, in order to revoke it.
constexpr milliseconds kLateLeaseWait{250};
/// A leader that may not read its lock may get that right.
constexpr milliseconds kAfterRefusedLook{5000};

bool may_pass(Errc code) { return is_unknown(code) || is_safe_to_retry(code); }

bool is_asked_to_resign(const client::LockReport& report, Token token) {
  if (report.locks.empty() || report.locks.front().holders.empty()) return false;
  const client::LockHolder& leader = report.locks.front().holders.front();
  return leader.token == token.value() && leader.asked_to_resign;
}

}  // namespace

LockClaim::LockClaim(Engine& engine, std::uint64_t number, LockWish wish)
    : engine_(engine),
      number_(number),
      wish_(with_own_leases(std::move(wish), engine.held_locks())),
      deadline_(!options_.queue ? engine.call_deadline()
                : options_.wait ? now() + clamp_limit(*options_.wait)
                                : kNever) {}

kj::Promise<Result<HeldLock>> LockClaim::acquire() {
  auto cancelled = kj::newPromiseAndFulfiller<void>();
  cancelled_ = kj::mv(cancelled.fulfiller);
  auto given_up = cancelled.promise.then(
      [this]() { return Held(fail(named(Errc::kCancelled, "the wait was cancelled"))); });
  if (deadline_ != kNever) given_up = given_up.exclusiveJoin(end_of_wait());
  return with_new_lease().exclusiveJoin(kj::mv(given_up)).then([this](Held held) -> Held {
    if (held) return held;
    abandon();
    return fail(with_honest_outcome(std::move(held.error())));
  });
}

kj::Promise<Result<HeldLock>> LockClaim::end_of_wait() {
  // A wait of zero is a single attempt, which gets the time of an ordinary call.
  const milliseconds wait = clamp_limit(options_.wait.value_or(milliseconds(0)));
  Instant end = wait > milliseconds(0) ? now() + wait : engine_.call_deadline();
  if (!options_.queue) end = std::min(end, deadline_);
  return after(end - now(), &LockClaim::end_after_grace);
}

kj::Promise<Result<HeldLock>> LockClaim::end_after_grace() {
  // On a healthy cluster, even a wait that is shorter than the login and the lease grant gets one attempt.
  kj::Promise<bool> may_continue =
      asked_ ? kj::Promise<bool>(false) : engine_.calls().has_leader(now() + kGrace);
  return engine_.loop()
      .timer()
      .afterDelay(delay(Duration(kGrace)))
      .then([may_continue = may_continue.eagerlyEvaluate(nullptr)]() mutable { return kj::mv(may_continue); })
      .then([this](bool continues) -> kj::Promise<Held> {
        if (continues) return end_after_grace();
        const std::string reason = "no member responded in time: " + engine_.calls().describe();
        if (!asked_) return Held(fail(named(Errc::kUnavailable, reason)));
        if (options_.queue && engine_.calls().is_serving())
          return Held(fail(named(Errc::kWaitTimedOut, "the wait timed out")));
        return Held(fail(named(Errc::kUnknown, "the lock may still be granted: " + reason)));
      });
}

Error LockClaim::with_honest_outcome(Error error) const {
  const bool may_own_run = !options_.once.empty() && (may_have_lost_grant_ || possible_grants_ > 0);
  if (!may_own_run || error.code == Errc::kCancelled) return error;
  return {Errc::kUnknown,
          error.message + "; the run may have been granted to this request, so check whether the job has run",
          {}};
}

kj::Promise<Result<HeldLock>> LockClaim::with_new_lease() {
  Instant start = now();
  granting_ = grant_lease(engine_.caller(), "lock \"" + name_ + "\"", options_.ttl, reach_deadline()).fork();
  auto lease = granting_->addBranch();
  if (options_.outlast_outages) {
    lease = lease.exclusiveJoin(
        all_refuse().then([](Error why) -> Result<Granted> { return fail(std::move(why)); }));
  }
  return lease
      .then([this, start](Result<Granted> granted) -> kj::Promise<Held> {
        granting_.reset();
        if (!granted) {
          // A lease that nobody knows of holds no lock: nothing happened.
          Error& error = granted.error();
          error.code = is_unknown(error.code) ? Errc::kUnavailable : error.code;
          return Held(fail(std::move(error)));
        }
        outage_ended();
        lease_ = granted->lease;
        asked_ = false;
        trouble_.reset();
        lease_state_ = make_fork_safe<LeaseState>(lease_, session::SafeUntil(granted->ttl, start).until());
        engine_.keeper().keep(lease_, granted->ttl, start, lease_state_,
                              [this](Error why) { lease_lost(std::move(why)); });
        auto lost = kj::newPromiseAndFulfiller<void>();
        lost_ = kj::mv(lost.fulfiller);
        auto over = lost.promise.then([this]() {
          return Held(fail(named(Errc::kLeaseNotFound, "the lease expired or was revoked during the wait")));
        });
        return (options_.queue ? queue() : try_once()).exclusiveJoin(kj::mv(over));
      })
      .then([this](Held held) -> kj::Promise<Held> {
        if (!held && !lease_ && outlasts(held.error())) {
          return after(kDuringOutage, &LockClaim::with_new_lease);
        }
        if (held || held.error().code != Errc::kLeaseNotFound) {
          return held;
        }
        if (time_is_over()) {
          return Held(fail(named(options_.queue ? Errc::kWaitTimedOut : Errc::kUnavailable,
                                 "the lease expired or was revoked, and no time was left to retry")));
        }
        forget_lease();
        return after(kBeforeNewLease, &LockClaim::with_new_lease);
      });
}

/// Done once no member takes this client, or it takes none of them, for a certificate say: no waiting mends
/// that.
kj::Promise<Error> LockClaim::all_refuse() {
  return engine_.loop().timer().afterDelay(delay(Duration(kBetweenLooks))).then([this]() {
    if (!engine_.calls().is_refused()) {
      return all_refuse();
    }
    return engine_.calls().link(now()).then([this](Result<kj::Own<Link>> link) -> kj::Promise<Error> {
      if (link) {
        return all_refuse();
      }
      return named(Errc::kUnavailable, link.error().message);
    });
  });
}

kj::Promise<Result<HeldLock>> LockClaim::try_once() {
  Request about{"lock \"" + name_ + "\"", Repeat::kHarmless, deadline_, true};
  return engine_.caller()
      .call<LockGrant>(std::move(about),
                       [this](const Attempt& attempt) {
                         possible_grants_ = attempt.repeated ? 1 : 0;
                         return ask(attempt);
                       })
      .then([this](Result<LockGrant> grant) -> kj::Promise<Held> {
        if (!grant) {
          if (!is_unknown(grant.error().code)) --possible_grants_;
          return rejected(std::move(grant.error()));
        }
        return granted(*grant);
      });
}

kj::Promise<Result<HeldLock>> LockClaim::queue() {
  Instant reach = trouble_ ? trouble_->deadline() : reach_deadline();
  return engine_.calls().link(reach).then([this](Result<kj::Own<Link>> link) -> kj::Promise<Held> {
    if (!link && outlasts(link.error())) {
      return queue();
    }
    if (!link) {
      return Held(fail(asked_
                           ? named(Errc::kUnknown, "the lock may still be granted: " + link.error().message)
                           : named(Errc::kUnavailable, link.error().message)));
    }
    return wait_over(kj::mv(*link));
  });
}

kj::Promise<Result<HeldLock>> LockClaim::wait_over(kj::Own<Link> link) {
  struct Ended {
    Result<LockGrant> outcome;
    bool silent = false;
  };
  Link& used = *link;
  auto useless = link->useless().then([]() {
    return Ended{fail(Errc::kUnknown, "the member stopped responding, or its leader changed"), true};
  });
  auto waiting =
      kj::evalNow([this, &used]() {
        return send(ask(Attempt{used, engine_.login().token(), engine_.options().call_timeout, {}, asked_}));
      })
          .then([](Result<LockGrant> outcome) { return Ended{std::move(outcome)}; },
                [](kj::Exception&& exception) {
                  return Ended{fail(Errc::kUnknown, exception.getDescription().cStr()), true};
                })
          .exclusiveJoin(kj::mv(useless));

  // The link goes with this attempt: there may be thousands of them before the lock is granted.
  return waiting.then([this, link = kj::mv(link), sent_at = now()](Ended ended) mutable {
    return after_attempt(*link, std::move(ended.outcome), ended.silent, sent_at);
  });
}

Exchange<LockGrant> LockClaim::ask(const Attempt& attempt) {
  asked_ = true;
  ++possible_grants_;
  std::optional<milliseconds> wait;
  if (options_.queue && deadline_ != kNever) {
    wait = std::max(std::chrono::duration_cast<milliseconds>(deadline_ - now()), milliseconds(0));
  }
  return ask_for_lock(attempt, wish_, lease_, number_, wait);
}

kj::Promise<Result<HeldLock>> LockClaim::after_attempt(Link& link, Result<LockGrant> outcome, bool silent,
                                                       Instant sent_at) {
  if (outcome) {
    return granted(*outcome);
  }
  Error& error = outcome.error();
  if (!is_unknown(error.code)) --possible_grants_;
  if (engine_.login().retries_after(error.code, sent_at)) {
    return engine_.login().ensure().then([this](Result<void> done) -> kj::Promise<Held> {
      if (!done && !outlasts(done.error())) return Held(fail(named(done.error().code, done.error().message)));
      return after(done ? kBeforeNewLease : kDuringOutage, &LockClaim::queue);
    });
  }
  // On full disks nobody joins a queue; but an earlier attempt may have.
  const bool refused = error.code == Errc::kDiskFull && !trouble_;
  const bool again = !refused && may_pass(error.code);
  if (again) {
    if (silent || engine_.calls().has_choice()) {
      engine_.calls().leave(link, error.message);
    }
    if (!trouble_ || link.in_touch()) {
      // Until this attempt ended the cluster was there: the time to reach it again begins now.
      trouble_.emplace(Repeat::kHarmless, reach_deadline(), Random(number_));
    }
    Instant at = now();
    Decision decision = trouble_->after(Outcome::error(error.code), at);
    if (decision.action == Decision::Action::kAgain) {
      return after(decision.at - at, &LockClaim::queue);
    }
  }
  if (outlasts(error)) {
    return after(kDuringOutage, &LockClaim::queue);
  }
  if (!again) return rejected(std::move(error));
  return Held(
      fail(named(Errc::kUnknown, "stopped retrying, but the lock may still be granted: " + error.message)));
}

kj::Promise<Result<HeldLock>> LockClaim::rejected(Error error) {
  const bool is_busy = error.code == Errc::kLockHeld || error.code == Errc::kWaitTimedOut;
  if (!is_busy || options_.once.empty() || possible_grants_ <= 0) return Held(fail(std::move(error)));
  // The repeated request would have returned an earlier grant, unless an operator has unlocked it. The
  // cluster does not renew the lease after that.
  return keep_alive(engine_, {{lease_.value()}})
      .then([this, error = std::move(error)](const Result<std::vector<milliseconds>>& ttls) -> Held {
        if (ttls && ttls->size() == 1 && ttls->front() > milliseconds(0)) possible_grants_ = 0;
        return fail(error);
      });
}

kj::Promise<Result<HeldLock>> LockClaim::after(Duration pause, kj::Promise<Held> (LockClaim::*step)()) {
  return engine_.loop().timer().afterDelay(delay(pause)).then([this, step]() { return (this->*step)(); });
}

Instant LockClaim::reach_deadline() const {
  const bool bounded = options_.outlast_outages && (asked_ || in_outage_);
  return bounded ? std::min(engine_.call_deadline(), deadline_) : engine_.call_deadline();
}

bool LockClaim::outlasts(const Error& why) {
  if (!options_.queue || time_is_over()) return false;
  if (asked_ && engine_.login().awaits_rotation(why)) return true;
  if (!options_.outlast_outages || !may_pass(why.code) || engine_.calls().is_refused()) {
    return false;
  }
  trouble_.reset();
  if (std::exchange(in_outage_, true)) {
    return true;
  }
  // The lock is named already where it had no lease yet.
  tell_outage(to_public(lease_ ? named(why.code, why.message) : why));
  // Members that refuse it, on full disks say, take keepalives all the same.
  if (lease_ && why.code != Errc::kDiskFull && why.code != Errc::kOverloaded) {
    reached_again_ = engine_.keeper()
                         .confirmed(lease_)
                         .then([this](bool lives) {
                           if (lives) {
                             outage_ended();
                           }
                         })
                         .eagerlyEvaluate(nullptr);
  }
  return true;
}

void LockClaim::outage_ended() {
  if (std::exchange(in_outage_, false)) {
    tell_outage(std::nullopt);
  }
}

void LockClaim::tell_outage(std::optional<client::Error> why) {
  if (options_.on_outage) {
    engine_.notify([told = options_.on_outage, why = std::move(why)]() { told(why); });
  }
}

kj::Promise<Result<HeldLock>> LockClaim::granted(LockGrant grant, bool is_renewed) {
  if (grant.outer_lease) return granted_nested(grant);
  // After an outage, the grant can arrive before the first renewal. The caller should not start its work
  // with a lease that is about to run out.
  if (lease_state_->safe_for() <= (is_renewed ? milliseconds(0) : options_.ttl / 3)) {
    // The grant proves that the lease lived then; a keepalive must say that it lives on.
    return engine_.keeper().confirmed(lease_).then([this, grant](bool lives) -> kj::Promise<Held> {
      if (!lives) {
        return Held(fail(
            named(Errc::kLeaseNotFound, "the lease expired or was revoked just as the lock was granted")));
      }
      return granted(grant, true);
    });
  }
  engine_.keeper().insist(lease_);
  return start_holding(grant.token);
}

kj::Promise<Result<HeldLock>> LockClaim::granted_nested(LockGrant grant) {
  release_remote_claim(false);
  lease_ = LeaseId();
  outer_ = std::make_unique<OuterHold>(engine_, wish_.claim().locks, grant.token, grant.outer_lease);
  return outer_->refresh().then([this, grant](Result<void> confirmed) -> Held {
    // If the outer hold has just ended, kLeaseNotFound makes the claim start again with a new lease.
    if (!confirmed) return fail(named(confirmed.error().code, confirmed.error().message));
    lease_state_ = outer_->state();
    following_outer_ =
        outer_->follow().then([this](Error why) { lease_lost(std::move(why)); }).eagerlyEvaluate(nullptr);
    return start_holding(grant.token);
  });
}

Result<HeldLock> LockClaim::start_holding(Token token) {
  outage_ended();
  state_ = State::kHeld;
  token_ = token;
  HeldLocks::Claim claim = wish_.claim();
  claim.lease = lease_state_->lease();
  engine_.held_locks().add(number_, std::move(claim));
  guards_.emplace(number_, Guard{options_.on_lost, options_.shared});
  if (wish_.on_asked_to_resign) {
    listening_ = listen_for_resignation(0).eagerlyEvaluate(nullptr);
  }
  return HeldLock{number_, number_, name_, token, lease_state_, !lease_};
}

Result<HeldLock> LockClaim::enter_again(std::uint64_t guard, const LockWish& wish) {
  const std::vector<std::string> held = wish_.claim().locks;
  const std::vector<std::string> asked = wish.claim().locks;
  const auto is_held = [&held](const std::string& lock) {
    return std::find(held.begin(), held.end(), lock) != held.end();
  };
  const bool is_shared = options_.shared || downgrade_ != Downgrade::kNone;
  const bool has_mode = options_.permits == wish.options.permits && (!is_shared || wish.options.shared);
  if (!has_mode || !std::all_of(asked.begin(), asked.end(), is_held)) {
    return fail(named(Errc::kInvalidArgument,
                      "this thread already holds the lock in another mode, or without some of the requested "
                      "locks, so waiting would deadlock; release the lock first"));
  }
  if (wish.options.at_least > options_.at_least) {
    return fail(
        named(Errc::kInvalidArgument,
              "a reentrant request cannot extend the minimum hold time; set at_least in the first request"));
  }
  guards_.emplace(guard, Guard{wish.options.on_lost, wish.options.shared});
  HeldLock entered{number_, guard, wish.name, token_, lease_state_, !lease_};
  if (wish_.is_exclusive() && wish.options.shared) {
    if (!read_token_) read_token_ = std::make_shared<std::atomic<Token>>(token_);
    entered.read_token = read_token_;
  }
  return entered;
}

kj::Promise<void> LockClaim::listen_for_resignation(std::uint64_t seen) {
  return await_locks(engine_, {name_, {.holders_only = true}}, seen, [] { return true; })
      .then([this](const Result<client::LockReport>& report) -> kj::Promise<void> {
        if (!report) {
          return engine_.loop().timer().afterDelay(delay(kAfterRefusedLook)).then([this]() {
            return listen_for_resignation(0);
          });
        }
        if (!is_asked_to_resign(*report, token_)) {
          return listen_for_resignation(report->digest);
        }
        engine_.notify(wish_.on_asked_to_resign);
        return kj::READY_NOW;
      });
}

bool LockClaim::stop_holding() {
  engine_.held_locks().remove(number_);
  listening_ = nullptr;
  return std::exchange(state_, State::kOver) == State::kHeld;
}

kj::Promise<Result<void>> LockClaim::release(std::uint64_t guard, ReleaseOptions options) {
  guards_.erase(guard);
  if (!guards_.empty() && state_ == State::kHeld) {
    return needs_downgrade() ? downgrade() : Result<void>();
  }
  if (!stop_holding()) {
    if (guards_.empty()) discard();
    return Result<void>(fail(named(Errc::kNotHolder, "the lock was lost before it was released")));
  }
  return end_hold(releasing_.emplace(std::move(options))).then([this](Result<void> result) {
    releasing_.reset();
    lease_state_->suspend();
    release_remote_claim(false);
    discard();
    return result;
  });
}

bool LockClaim::needs_downgrade() const {
  return wish_.is_exclusive() && downgrade_ == Downgrade::kNone &&
         std::all_of(guards_.begin(), guards_.end(),
                     [](const auto& guard) { return guard.second.is_reader; });
}

kj::Promise<Result<void>> LockClaim::downgrade() {
  const bool is_retry = std::exchange(downgrade_, Downgrade::kUncertain) == Downgrade::kUncertain;
  return downgrade_claim(engine_.caller(), remote_claim(), token_, engine_.call_deadline())
      .then([&engine = engine_, number = number_, is_retry](Result<Token> token) {
        // Another thread may have released the last read guard in the meantime.
        auto* const claim = engine.find<LockClaim>(number);
        const bool is_held = claim != nullptr && claim->state_ == State::kHeld;
        return is_held ? claim->downgraded(std::move(token), is_retry) : Result<void>();
      });
}

Result<void> LockClaim::downgraded(Result<Token> token, bool is_retry) {
  if (token) {
    downgrade_ = Downgrade::kDone;
    token_ = *token;
    read_token_->store(token_);
    return {};
  }
  const Errc code = token.error().code;
  if (code == Errc::kNotEnabled) {
    if (!is_retry) downgrade_ = Downgrade::kNone;
    return {};
  }
  if (code == Errc::kNotHolder || code == Errc::kLeaseNotFound) {
    lease_lost({Errc::kLeaseNotFound, "the lock was lost before it was downgraded", {}});
    return fail(Errc::kNotHolder, token.error().message);
  }
  if (may_pass(code)) {
    auto retry = [this] {
      if (state_ == State::kHeld) engine_.spawn(downgrade().ignoreResult());
    };
    retrying_downgrade_ = engine_.loop()
                              .timer()
                              .afterDelay(delay(kDuringOutage))
                              .then(std::move(retry))
                              .eagerlyEvaluate(nullptr);
  }
  return fail(std::move(token.error()));
}

kj::Promise<Result<void>> LockClaim::end_hold(const ReleaseOptions& options) {
  if (!lease_) return Result<void>();  // the hold belongs to the enclosing command
  const Instant deadline = engine_.call_deadline();
  if (options.cancel) return cancel_claim(engine_.caller(), remote_claim(), deadline);
  if (downgrade_ != Downgrade::kUncertain) return send_release(options.successor, deadline);
  // A release needs the current token, and repeating the downgrade returns it.
  return downgrade_claim(engine_.caller(), remote_claim(), token_, deadline)
      .then([this, deadline](const Result<Token>& token) {
        token_ = token.value_or(token_);
        return send_release("", deadline);
      });
}

kj::Promise<Result<void>> LockClaim::send_release(const std::string& successor, Instant deadline) {
  return release_claim(engine_.caller(), {name_, token_, successor}, deadline,
                       [this] { return lease_state_->is_safe(); });
}

void LockClaim::token_rejected(Token token) {
  // A downgrade invalidates the old token, but keeps the lock.
  if (state_ == State::kHeld && token == token_ && downgrade_ != Downgrade::kUncertain)
    lease_lost({Errc::kLeaseNotFound, "the lock was lost: the cluster rejected its fencing token", {}});
}

void LockClaim::close() {
  if (state_ == State::kWaiting) {
    cancel_wait();
    leave_nothing();
  } else if (stop_holding() || releasing_) {
    lease_state_->lose({Errc::kCancelled, "the client was closed", {}});
    // Revoking the lease without a release would start the lock delay.
    is_closed_ = true;
    engine_.remote_release(end_hold(releasing_.value_or(ReleaseOptions())).then([this](const Result<void>&) {
      release_remote_claim(false);
    }));
  }
}

void LockClaim::discard() {
  if (!is_closed_) engine_.discard(number_);
}

void LockClaim::cancel_wait() {
  if (state_ == State::kWaiting && cancelled_.get() != nullptr) {
    cancelled_->fulfill();
  }
}

bool LockClaim::time_is_over() const { return now() >= deadline_; }

void LockClaim::lease_lost(Error why) {
  if (state_ == State::kWaiting) {
    lost_->fulfill();
    return;
  }
  if (!stop_holding()) {
    return;  // it is being released
  }
  lease_state_->lose(why);
  engine_.warn("lost the lock \"" + name_ + "\": " + why.message);
  release_remote_claim(false);
  for (const auto& guard : guards_) {
    if (guard.second.on_lost) {
      engine_.notify([on_lost = guard.second.on_lost, told = to_public(named(why.code, why.message))]() {
        on_lost(told);
      });
    }
  }
}

void LockClaim::forget_lease() {
  if (std::exchange(possible_grants_, 0) > 0) may_have_lost_grant_ = true;
  engine_.keeper().drop(lease_);
  lease_ = LeaseId();
}

void LockClaim::abandon() {
  leave_nothing();
  engine_.discard(number_);
}

void LockClaim::leave_nothing() {
  // A grant can arrive in the same turn of the loop as the cancellation, so the claim may be held already.
  const bool was_over = state_ == State::kOver;
  stop_holding();
  if (granting_) revoke_when_granted();
  if (!was_over && lease_) {
    lease_state_->suspend();
    release_remote_claim(asked_);
  }
}

/// Dropping a request for a lease that a member has received would leave that lease behind for its TTL.
void LockClaim::revoke_when_granted() {
  auto granting = *std::exchange(granting_, std::nullopt);
  if (engine_.calls().current().get() == nullptr) return;
  auto revoke = [&engine = engine_](const Result<Granted>& granted) -> kj::Promise<void> {
    if (!granted) return kj::READY_NOW;
    return revoke_lease(engine.caller(), granted->lease, engine.call_deadline()).ignoreResult();
  };
  auto revoked = granting.addBranch().then(std::move(revoke)).fork();
  engine_.spawn(revoked.addBranch());
  engine_.remote_release(
      revoked.addBranch().exclusiveJoin(engine_.loop().timer().afterDelay(delay(kLateLeaseWait))));
}

void LockClaim::release_remote_claim(bool cancel) {
  if (!lease_) return;
  engine_.keeper().drop(lease_);
  // From the last keepalive on the lease has its TTL; then it ends by itself, and all that hangs on it.
  Instant over = now() + std::max<Duration>(options_.ttl, engine_.options().call_timeout);
  const Claim claim = remote_claim();
  auto& caller = engine_.caller();
  kj::Promise<void> cancelled = kj::READY_NOW;
  if (cancel) {
    cancelled = cancel_claim(caller, claim, over).ignoreResult();
  }
  engine_.remote_release(cancelled.then(
      [&caller, claim, over]() { return revoke_lease(caller, claim.lease, over).ignoreResult(); }));
}

Error LockClaim::named(Errc code, const std::string& message) const {
  return {code, "lock \"" + name_ + "\": " + message, {}};
}

}  // namespace holdfast::sdk
