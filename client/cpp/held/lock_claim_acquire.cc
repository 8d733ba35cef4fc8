// The steps of a LockClaim from its request to the grant.
#include <kj/timer.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "client/cpp/calls/cluster_requests.h"
#include "client/cpp/calls/errors.h"
#include "client/cpp/calls/lock_requests.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/lock_claim.h"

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

template <typename T>
kj::Promise<T> LockClaim::after(Duration pause, kj::Promise<T> (LockClaim::*step)()) {
  return engine_.loop().timer().afterDelay(delay(pause)).then([this, step]() { return (this->*step)(); });
}

kj::Promise<Result<HeldLock>> LockClaim::acquire() {
  auto cancelled = kj::newPromiseAndFulfiller<void>();
  cancelled_ = kj::mv(cancelled.fulfiller);
  auto given_up = cancelled.promise.then(
      [this]() { return Held(fail(named(Errc::kCancelled, "the wait was cancelled"))); });
  if (deadline_ != kNever) given_up = given_up.exclusiveJoin(end_of_wait());
  warn_of_own_holder(false);
  engine_.idle_leases().pin(wish_.inside);
  engine_.idle_leases().pin(wish_.around);
  // The attempt numbers of a reused lease rise, because this claim is newer than every released claim.
  const bool outlasts_release = !options_.once.empty() || options_.at_least > milliseconds(0);
  if (auto idle = engine_.idle_leases().take(options_.ttl, outlasts_release))
    use(std::move(idle->lease), std::move(idle->state), true);
  return advance().exclusiveJoin(kj::mv(given_up)).then([this](Held held) -> Held {
    engine_.idle_leases().unpin(wish_.inside);
    engine_.idle_leases().unpin(wish_.around);
    if (held) return held;
    leave_nothing();
    engine_.discard(number_);
    return fail(with_honest_outcome(std::move(held.error())));
  });
}

void LockClaim::warn_of_own_holder(bool is_queued) {
  if (has_warned_ || wish_.around.empty() || now() >= deadline_) return;
  // The enclosing command may have ended, so only a real wait counts.
  if (is_queued && std::ranges::count(wish_.claim().locks, wish_.enclosing_lock) != 0) {
    has_warned_ = true;
    return engine_.warn("the request for the lock \"" + wish_.enclosing_lock +
                        "\" waits for its own holder, an enclosing holdfast command");
  }
  const auto number = engine_.held_locks().own_holder(wish_.claim());
  // A thread can hand its permits to other threads.
  if (!number || options_.permits != 0) return;
  const LockClaim& holder = *engine_.find<LockClaim>(*number);
  const bool may_share = options_.shared && holder.is_shared();
  // A request for a recorded run is rejected without a wait.
  if (!is_queued && (may_share || !options_.once.empty())) return;
  has_warned_ = true;
  engine_.warn("the request for the lock \"" + name_ + "\" waits for its own holder; release the lock first");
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
      claim_.has_requested() ? kj::Promise<bool>(false) : engine_.calls().has_leader(now() + kGrace);
  return engine_.loop()
      .timer()
      .afterDelay(delay(Duration(kGrace)))
      .then([may_continue = may_continue.eagerlyEvaluate(nullptr)]() mutable { return kj::mv(may_continue); })
      .then([this](bool continues) -> kj::Promise<Held> {
        if (continues) return end_after_grace();
        const std::string reason = "no member responded in time: " + engine_.calls().describe();
        if (!claim_.has_requested()) return Held(fail(named(Errc::kUnavailable, reason)));
        if (options_.queue && engine_.calls().is_serving())
          return Held(fail(named(Errc::kWaitTimedOut, "the wait timed out")));
        return Held(fail(named(Errc::kUnknown, "the lock may still be granted: " + reason)));
      });
}

Error LockClaim::with_honest_outcome(Error error) const {
  // A timeout would suggest that another client holds the lock.
  if (error.reason == Reason::kLocksPaused) error.code = Errc::kUnavailable;
  const bool may_own_run = !options_.once.empty() && claim_.may_have_been_granted();
  if (!may_own_run || error.code == Errc::kCancelled) return error;
  return {Errc::kUnknown,
          error.message + "; the run may have been granted to this request, so check whether the job has run",
          {}};
}

kj::Promise<Result<HeldLock>> LockClaim::advance() {
  if (claim_.accept(now())) {
    engine_.keeper().watch_for_lapse(*claim_.lease());
    return start_holding();
  }
  switch (claim_.state()) {
    case State::kLeasing:
      return grant_new_lease();
    case State::kRequesting:
    case State::kWaiting:
      return request();
    case State::kGranted:
      return interrupted()
          .exclusiveJoin(engine_.loop().timer().afterDelay(delay(now(), claim_.give_back_at())))
          .then([this] { return advance(); });
    case State::kStartingRun:
      return start_run();
    case State::kRestarting:
      return restart();
    default:
      return Held(fail(named(Errc::kCancelled, "the client was closed")));
  }
}

kj::Promise<Result<HeldLock>> LockClaim::grant_new_lease() {
  granting_ = grant_lease(engine_.caller(), "lock \"" + name_ + "\"", options_.ttl, reach_deadline()).fork();
  auto lease = granting_->addBranch();
  if (options_.outlast_outages) {
    lease = lease.exclusiveJoin(
        all_refuse().then([](Error why) -> Result<Granted> { return fail(std::move(why)); }));
  }
  return lease.then([this, start = now()](Result<Granted> granted) -> kj::Promise<Held> {
    granting_.reset();
    if (!granted) {
      // A lease that nobody knows of holds no lock: nothing happened.
      Error& error = granted.error();
      error.code = is_unknown(error.code) ? Errc::kUnavailable : error.code;
      if (outlasts(error)) return after(kDuringOutage, &LockClaim::grant_new_lease);
      return Held(fail(std::move(error)));
    }
    outage_ended();
    trouble_.reset();
    use(std::make_shared<session::Lease>(granted->lease, granted->ttl, start),
        make_fork_safe<LeaseState>(granted->lease, Instant::min()), false);
    return advance();
  });
}

void LockClaim::use(std::shared_ptr<session::Lease> lease, std::shared_ptr<LeaseState> state,
                    bool is_reused) {
  claim_.use(lease, is_reused);
  lease_state_ = std::move(state);
  engine_.keeper().keep(std::move(lease), {lease_state_, [this](Error why) { lease_lost(std::move(why)); },
                                           [this](const session::Renewed& news) { renewed(news); }});
}

kj::Promise<Result<HeldLock>> LockClaim::restart() {
  withdraw();
  // The application must not notice that a reused lease had ended.
  if (claim_.is_lease_reused()) return grant_new_lease();
  if (now() < deadline_) return after(kBeforeNewLease, &LockClaim::grant_new_lease);
  return Held(fail(named(options_.queue ? Errc::kWaitTimedOut : Errc::kUnavailable,
                         "the lease expired or was revoked, and no time was left to retry")));
}

void LockClaim::renewed(const session::Renewed& news) {
  if (outage_ == Outage::kUntilRenewal) outage_ended();
  const State before = claim_.state();
  claim_.renewed(news, now());
  const State state = claim_.state();
  if (state == State::kWaiting && before != state) warn_of_own_holder(true);
  if (state == State::kGranted || (state == State::kRequesting && before != state)) interrupt_->fulfill();
}

kj::Promise<void> LockClaim::interrupted() {
  auto interrupt = kj::newPromiseAndFulfiller<void>();
  interrupt_ = kj::mv(interrupt.fulfiller);
  return kj::mv(interrupt.promise);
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

kj::Promise<Result<HeldLock>> LockClaim::request() {
  using MaybeReply = std::optional<Reply>;
  return (options_.queue ? queue() : try_once())
      .then([](Reply reply) { return MaybeReply(std::move(reply)); })
      .exclusiveJoin(interrupted().then([] { return MaybeReply(); }))
      .then([this](MaybeReply reply) -> kj::Promise<Held> {
        if (!reply || !claim_.is_pending()) return advance();
        if (!*reply) return rejected(std::move(reply->error()));
        if ((*reply)->outer_lease) return granted_nested(**reply);
        claim_.granted((*reply)->token, now(), (*reply)->is_run_started);
        return advance();
      });
}

kj::Promise<Result<LockGrant>> LockClaim::try_once() {
  Request about{"lock \"" + name_ + "\"", Repeat::kHarmless, deadline_, true};
  return engine_.caller()
      .call<LockGrant>(std::move(about),
                       [this](const Attempt& attempt) {
                         if (!attempt.repeated) claim_.requests_settled();
                         return ask(attempt);
                       })
      .then([this](Reply reply) {
        if (!reply && !is_unknown(reply.error().code)) claim_.request_failed();
        return reply;
      });
}

kj::Promise<Result<LockGrant>> LockClaim::queue() {
  Instant reach = trouble_ ? trouble_->deadline() : reach_deadline();
  return engine_.calls().link(reach).then([this](Result<kj::Own<Link>> link) -> kj::Promise<Reply> {
    if (link) return wait_over(kj::mv(*link));
    if (outlasts(link.error())) return queue();
    return Reply(fail(claim_.has_requested()
                          ? named(Errc::kUnknown, "the lock may still be granted: " + link.error().message)
                          : named(Errc::kUnavailable, link.error().message)));
  });
}

kj::Promise<Result<LockGrant>> LockClaim::wait_over(kj::Own<Link> link) {
  using Ended = std::expected<LockGrant, LinkFailure>;
  Link& used = *link;
  if (auto supported = used.check_level(); !supported) return Reply(fail(std::move(supported).error()));
  auto useless =
      link->useless().then([](LinkFailure why) -> Ended { return std::unexpected(std::move(why)); });
  auto waiting =
      kj::evalNow([this, &used]() {
        return send(ask(Attempt{used, engine_.login().token(), engine_.options().call_timeout, {}}));
      })
          .then(
              [](Reply reply) -> Ended {
                if (!reply) return std::unexpected(LinkFailure::response(std::move(reply.error())));
                return *reply;
              },
              [](kj::Exception&& exception) -> Ended {
                return std::unexpected(LinkFailure::silence(exception.getDescription().cStr()));
              })
          .exclusiveJoin(kj::mv(useless));

  // The link goes with this attempt: there may be thousands of them before the lock is granted.
  return waiting.then(
      [this, link = kj::mv(link), sent_at = now()](Ended ended) mutable -> kj::Promise<Reply> {
        if (!ended) return after_failure(*link, std::move(ended.error()), sent_at);
        engine_.calls().served(*link);
        return Reply(*ended);
      });
}

Exchange<LockGrant> LockClaim::ask(const Attempt& attempt) {
  claim_.request_sent();
  std::optional<milliseconds> wait;
  if (options_.queue && deadline_ != kNever) {
    wait = std::max(std::chrono::duration_cast<milliseconds>(deadline_ - now()), milliseconds(0));
  }
  return ask_for_lock(attempt, wish_, remote_claim(), wait, claim_.defers_run());
}

kj::Promise<Result<LockGrant>> LockClaim::after_failure(Link& link, LinkFailure failure, Instant sent_at) {
  Error& error = failure.error;
  if (!is_unknown(error.code)) claim_.request_failed();
  if (engine_.login().retries_after(error.code, sent_at)) {
    return engine_.login().ensure().then([this](Result<void> done) -> kj::Promise<Reply> {
      if (!done && !outlasts(done.error()))
        return Reply(fail(named(done.error().code, done.error().message)));
      return after(done ? kBeforeNewLease : kDuringOutage, &LockClaim::queue);
    });
  }
  // On full disks nobody joins a queue; but an earlier attempt may have.
  const bool refused = error.code == Errc::kDiskFull && !trouble_;
  const bool again = !refused && may_pass(error.code);
  if (again) {
    // The only member of a cluster is left only if it is silent.
    const bool is_blamed = is_unknown(error.code) || engine_.calls().has_choice();
    if (is_blamed && error.reason != Reason::kLocksPaused)
      engine_.calls().failed(link, failure.action, error.message);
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
  if (!again) return Reply(fail(std::move(error)));
  return Reply(
      fail(named(Errc::kUnknown, "stopped retrying, but the lock may still be granted: " + error.message)));
}

kj::Promise<Result<HeldLock>> LockClaim::rejected(Error error) {
  if (!claim_.rejected(error.code)) return advance();
  if (claim_.finish_rejected(error.code, now())) {
    engine_.idle_leases().add(claim_.lease(), *lease_state_);
    claim_.withdraw();  // leaves the lease, which needs no cleanup
  }
  const bool is_busy = error.code == Errc::kLockHeld || error.code == Errc::kWaitTimedOut;
  if (!is_busy || options_.once.empty() || !claim_.has_open_requests()) return Held(fail(std::move(error)));
  // The repeated request would have returned an earlier grant, unless an operator has unlocked it. The
  // cluster does not renew the lease after that.
  return keep_alive(engine_, {{own_lease().value()}})
      .then([this, error = std::move(error)](const Result<std::vector<milliseconds>>& ttls) -> Held {
        if (ttls && ttls->size() == 1 && ttls->front() > milliseconds(0)) claim_.requests_settled();
        return fail(error);
      });
}

kj::Promise<Result<HeldLock>> LockClaim::start_run() {
  return record_run(engine_.caller(), name_, claim_.token(), claim_.give_back_at())
      .exclusiveJoin(
          interrupted().then([] { return Result<void>(fail(Errc::kNotHolder, "the lease ended")); }))
      .then([this](Result<void> started) -> kj::Promise<Held> {
        if (started) {
          claim_.run_started();
        } else if (claim_.run_rejected(started.error().code)) {
          return Held(fail(std::move(started.error())));
        }
        return advance();
      });
}

Instant LockClaim::reach_deadline() const {
  const bool bounded = options_.outlast_outages && (claim_.has_requested() || outage_ != Outage::kNone);
  return bounded ? std::min(engine_.call_deadline(), deadline_) : engine_.call_deadline();
}

bool LockClaim::outlasts(const Error& why) {
  if (!options_.queue || now() >= deadline_) return false;
  if (claim_.has_requested() && engine_.login().awaits_rotation(why)) return true;
  if (!options_.outlast_outages || !may_pass(why.code) || engine_.calls().is_refused()) {
    return false;
  }
  trouble_.reset();
  if (outage_ != Outage::kNone) return true;
  // The lock is named already where it had no lease yet.
  tell_outage(to_public(own_lease() ? named(why.code, why.message) : why));
  // Members that refuse it, on full disks say, take keepalives all the same.
  const bool is_refusal = why.code == Errc::kDiskFull || why.code == Errc::kOverloaded;
  outage_ = is_refusal ? Outage::kUntilResponse : Outage::kUntilRenewal;
  return true;
}

void LockClaim::outage_ended() {
  if (std::exchange(outage_, Outage::kNone) != Outage::kNone) tell_outage(std::nullopt);
}

void LockClaim::tell_outage(std::optional<client::Error> why) {
  if (options_.on_outage) {
    engine_.notify([told = options_.on_outage, why = std::move(why)]() { told(why); });
  }
}

kj::Promise<Result<HeldLock>> LockClaim::granted_nested(LockGrant grant) {
  engine_.keeper().drop(own_lease());
  clean_up(claim_.granted_nested());
  outer_ = std::make_unique<OuterHold>(engine_, wish_.claim().locks, grant.token, grant.outer_lease);
  return outer_->refresh().then([this, grant](Result<void> confirmed) -> kj::Promise<Held> {
    if (!confirmed && confirmed.error().code == Errc::kLeaseNotFound)  // the outer hold has just ended
      return after(kBeforeNewLease, &LockClaim::grant_new_lease);
    if (!confirmed) return Held(fail(named(confirmed.error().code, confirmed.error().message)));
    claim_.accept_nested(grant.token);
    lease_state_ = outer_->state();
    following_outer_ =
        outer_->follow().then([this](Error why) { lease_lost(std::move(why)); }).eagerlyEvaluate(nullptr);
    return start_holding();
  });
}

}  // namespace holdfast::sdk
