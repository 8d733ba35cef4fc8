// The steps of a LockClaim from its request to the grant.
#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "client/calls/cluster_requests.h"
#include "client/calls/errors.h"
#include "client/calls/lock_requests.h"
#include "client/calls/requests.h"
#include "client/calls/wire.h"
#include "client/clock.h"
#include "client/held/lock_claim.h"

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

bool may_pass(Errc code) { return is_unknown(code) || is_safe_to_retry(code); }

}  // namespace

kj::Promise<Result<HeldLock>> LockClaim::acquire() {
  auto cancelled = kj::newPromiseAndFulfiller<void>();
  cancelled_ = kj::mv(cancelled.fulfiller);
  auto given_up = cancelled.promise.then(
      [this]() { return Held(fail(named(Errc::kCancelled, "the wait was cancelled"))); });
  if (deadline_ != kNever) given_up = given_up.exclusiveJoin(end_of_wait());
  return with_idle_lease().exclusiveJoin(kj::mv(given_up)).then([this](Held held) -> Held {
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

/// The attempt numbers of a reused lease rise, because this claim is newer than every released claim.
kj::Promise<Result<HeldLock>> LockClaim::with_idle_lease() {
  lease_state_ = engine_.idle_leases().take(options_.ttl);
  if (!lease_state_) return with_new_lease();
  lease_ = lease_state_->lease();
  engine_.keeper().transfer(lease_state_, [this](Error why) { lease_lost(std::move(why)); });
  return request_lock().then([this](Held held) -> kj::Promise<Held> {
    if (held) return held;
    // The lease may have ended or been unlocked, or it may belong to the client's previous user.
    const bool is_denied = held.error().code == Errc::kPermissionDenied && !was_repeated_;
    if (!is_denied && held.error().code != Errc::kLeaseNotFound) return held;
    if (is_denied) release_remote_claim(false);
    forget_lease();
    return with_new_lease();
  });
}

kj::Promise<Result<HeldLock>> LockClaim::request_lock() {
  auto lost = kj::newPromiseAndFulfiller<void>();
  lost_ = kj::mv(lost.fulfiller);
  auto over = lost.promise.then([this]() {
    return Held(fail(named(Errc::kLeaseNotFound, "the lease expired or was revoked during the wait")));
  });
  return (options_.queue ? queue() : try_once()).exclusiveJoin(kj::mv(over));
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
        return request_lock();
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
  if (std::exchange(asked_, true)) was_repeated_ = true;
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

}  // namespace holdfast::sdk
