#include "client/cpp/held/lock_claim.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "client/cpp/calls/errors.h"
#include "client/cpp/calls/lock_requests.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

constexpr milliseconds kDowngradeRetryPause{500};
/// The cluster starts a maximum hold time before the client does, so a renewal can find its end first.
constexpr milliseconds kMaximumHoldSkew{1000};
/// A leader that may not read its lock may get that right.
constexpr milliseconds kAfterRefusedLook{5000};

}  // namespace

LockClaim::LockClaim(Engine& engine, std::uint64_t number, LockWish wish)
    : engine_(engine),
      number_(number),
      wish_(with_own_leases(std::move(wish), engine.held_locks())),
      deadline_(!options_.queue ? engine.call_deadline()
                : options_.wait ? now() + clamp_limit(*options_.wait)
                                : kNever) {}

Result<HeldLock> LockClaim::start_holding() {
  outage_ended();
  lease_state_->guard();
  HeldLocks::Claim claim = wish_.claim();
  claim.lease = lease_state_->lease();
  engine_.held_locks().add(number_, std::move(claim));
  guards_.emplace(number_, Guard(wish_));
  if (wish_.value) listening_ = watch_election(0).eagerlyEvaluate(nullptr);
  if (options_.at_most > milliseconds(0)) {
    hold_ends_at_ = now() + options_.at_most;
    limiting_hold_ = engine_.loop()
                         .timer()
                         .afterDelay(delay(options_.at_most))
                         .then([this] { end_maximum_hold(); })
                         .eagerlyEvaluate(nullptr);
  }
  return HeldLock{number_, number_, name_, claim_.token(), lease_state_, !own_lease(), wish_.outer};
}

Result<HeldLock> LockClaim::enter_again(std::uint64_t guard, const LockWish& wish) {
  if (claim_.state() != State::kHeld || !lease_state_->is_safe())
    return fail(named(Errc::kNotHolder, "the lock was lost, so it cannot be re-entered"));
  const std::vector<std::string> held = wish_.claim().locks;
  const std::vector<std::string> asked = wish.claim().locks;
  const auto is_held = [&held](const std::string& lock) {
    return std::find(held.begin(), held.end(), lock) != held.end();
  };
  const bool has_mode = options_.permits == wish.options.permits && (!is_shared() || wish.options.shared);
  if (!has_mode || !std::all_of(asked.begin(), asked.end(), is_held)) {
    return fail(named(Errc::kInvalidArgument,
                      "the caller already holds the lock in another mode, or without some of the requested "
                      "locks, so waiting would deadlock; release the lock first"));
  }
  if (wish.options.at_least > options_.at_least) {
    return fail(
        named(Errc::kInvalidArgument,
              "a reentrant request cannot extend the minimum hold time; set at_least in the first request"));
  }
  if (const milliseconds limit = wish.options.at_most;
      limit > milliseconds(0) && (options_.at_most == milliseconds(0) || limit < options_.at_most)) {
    return fail(
        named(Errc::kInvalidArgument,
              "a reentrant request cannot shorten the maximum hold time; set at_most in the first request"));
  }
  guards_.emplace(guard, Guard(wish));
  HeldLock entered{number_, guard, wish.name, claim_.token(), lease_state_, !own_lease(), wish.outer};
  if (wish_.is_exclusive() && wish.options.shared) {
    if (!read_token_) read_token_ = std::make_shared<std::atomic<Token>>(claim_.token());
    entered.read_token = read_token_;
  }
  return entered;
}

kj::Promise<void> LockClaim::watch_election(std::uint64_t seen) {
  return await_locks(engine_, {name_, {.holders_only = true}}, seen)
      .then([this](const Result<client::LockReport>& report) {
        kj::Promise<bool> checked = report ? check_election(*report) : kj::Promise<bool>(false);
        return checked.then([this, digest = report ? report->digest : 0](bool is_done) -> kj::Promise<void> {
          if (is_done) return watch_election(digest);
          return engine_.loop().timer().afterDelay(delay(kAfterRefusedLook)).then([this] {
            return watch_election(0);
          });
        });
      });
}

kj::Promise<bool> LockClaim::check_election(const client::LockReport& report) {
  if (report.locks.empty() || report.locks.front().holders.empty()) return true;
  const client::LockHolder& leader = report.locks.front().holders.front();
  if (leader.token != claim_.token().value()) return true;
  if (leader.asked_to_resign && !std::exchange(is_asked_to_resign_, true)) {
    if (wish_.interrupt) wish_.interrupt();
    if (wish_.on_asked_to_resign) engine_.notify(wish_.on_asked_to_resign);
  }
  proclaimed({leader.value, leader.value_revision});
  if (leader.value == proclamation_.value) return true;
  return proclaim_again(engine_, name_, claim_.token(), proclamation_)
      .then([](const Result<std::uint64_t>& done) {
        return done || !(is_unknown(done.error().code) || is_safe_to_retry(done.error().code));
      });
}

void LockClaim::proclaimed(Proclamation proclamation) {
  if (proclamation.revision >= proclamation_.revision) proclamation_ = std::move(proclamation);
}

void LockClaim::stop_holding() {
  engine_.held_locks().remove(number_);
  listening_ = nullptr;
}

kj::Promise<Result<void>> LockClaim::release(std::uint64_t guard, ReleaseOptions options) {
  if (auto released = guards_.extract(guard)) released.mapped().end_waits(released_before_loss());
  if (claim_.state() != State::kHeld) {
    if (guards_.empty() && is_overdue_) release_overdue();
    if (guards_.empty()) discard();
    return Result<void>(fail(named(Errc::kNotHolder, "the lock was lost before it was released")));
  }
  if (!guards_.empty()) return needs_downgrade() ? downgrade() : Result<void>();
  stop_holding();
  claim_.begin_release();
  release_options_ = std::move(options);
  return end_hold().then([this](Result<void> result) {
    hold_ended(result);
    discard();
    return result;
  });
}

kj::Promise<Result<void>> LockClaim::wait_lost(std::uint64_t guard) {
  const auto found = guards_.find(guard);
  if (found == guards_.end()) return released_before_loss();
  if (claim_.state() != State::kHeld) return Result<void>();
  auto lost = kj::newPromiseAndFulfiller<Result<void>>();
  found->second.waits.remove_if([](auto& wait) { return !wait->isWaiting(); });
  found->second.waits.push_back(kj::mv(lost.fulfiller));
  return kj::mv(lost.promise);
}

void LockClaim::set_end_reason(client::EndReason reason) {
  if (claim_.lease()) end_reason_ = std::move(reason);
}

void LockClaim::hold_ended(const Result<void>& result) {
  if (claim_.state() != State::kReleasing) return;  // close() has released it too
  const bool is_over = result || result.error().code == Errc::kNotHolder;
  const bool is_reusable = is_over && claim_.released(now());
  if (result && is_reusable && !is_closed_ && !lease_state_->is_exposed()) {
    engine_.idle_leases().add(claim_.lease(), *lease_state_);
  } else {
    withdraw();
  }
  lease_state_->suspend();
}

bool LockClaim::needs_downgrade() const {
  return wish_.is_exclusive() && claim_.downgrade() == Downgrade::kNone &&
         std::all_of(guards_.begin(), guards_.end(),
                     [](const auto& guard) { return guard.second.is_reader; });
}

kj::Promise<Result<void>> LockClaim::downgrade() {
  claim_.set_downgrade(Downgrade::kUncertain);
  return downgrade_claim(engine_.caller(), remote_claim(), claim_.token(), engine_.call_deadline())
      .then([&engine = engine_, number = number_](Result<Token> token) -> Result<void> {
        // Another thread may have released the last read guard in the meantime.
        auto* const claim = engine.find<LockClaim>(number);
        if (claim == nullptr || claim->guards_.empty()) return {};
        if (claim->claim_.state() == State::kHeld) return claim->downgraded(std::move(token));
        return fail(claim->named(Errc::kNotHolder, "the lock was lost before it was downgraded"));
      });
}

Result<void> LockClaim::downgraded(Result<Token> token) {
  if (token) {
    claim_.set_downgrade(Downgrade::kDone, *token);
    read_token_->store(*token);
    return {};
  }
  const Errc code = token.error().code;
  if (code == Errc::kNotHolder || code == Errc::kLeaseNotFound) {
    lease_lost({Errc::kLeaseNotFound, "the lock was lost before it was downgraded", {}});
    return fail(Errc::kNotHolder, token.error().message);
  }
  if (is_unknown(code) || is_safe_to_retry(code)) {
    auto retry = [this] {
      if (claim_.state() == State::kHeld) engine_.spawn(downgrade().ignoreResult());
    };
    retrying_downgrade_ = engine_.loop()
                              .timer()
                              .afterDelay(delay(kDowngradeRetryPause))
                              .then(std::move(retry))
                              .eagerlyEvaluate(nullptr);
  }
  return fail(std::move(token.error()));
}

kj::Promise<Result<void>> LockClaim::end_hold() {
  if (!own_lease()) return Result<void>();  // the hold belongs to the enclosing command
  const Instant deadline = engine_.call_deadline();
  if (release_options_.cancel) return cancel_claim(engine_.caller(), remote_claim(), deadline);
  if (claim_.downgrade() != Downgrade::kUncertain) return send_release(release_options_.successor, deadline);
  // A release needs the current token, and repeating the downgrade returns it.
  return downgrade_claim(engine_.caller(), remote_claim(), claim_.token(), deadline)
      .then([this, deadline](const Result<Token>& token) {
        if (token && claim_.state() == State::kReleasing) claim_.set_downgrade(Downgrade::kDone, *token);
        return send_release("", deadline);
      });
}

kj::Promise<Result<void>> LockClaim::send_release(const std::string& successor, Instant deadline) {
  return release_claim(engine_.caller(), {name_, claim_.token(), successor, end_reason_}, deadline,
                       [this] { return lease_state_->is_safe(); });
}

void LockClaim::token_rejected(Token token) {
  // A downgrade invalidates the old token, but keeps the lock.
  if (claim_.state() == State::kHeld && token == claim_.token() &&
      claim_.downgrade() != Downgrade::kUncertain)
    lease_lost({Errc::kLeaseNotFound, "the lock was lost: the cluster rejected its fencing token", {}});
}

void LockClaim::close() {
  if (claim_.is_pending()) {
    cancel_wait();
    leave_nothing();
  } else if (claim_.state() == State::kHeld &&
             std::ranges::any_of(guards_, [](const auto& guard) { return guard.second.outlasts_close; })) {
    stop_holding();
    claim_.lost();
    signal_loss({Errc::kCancelled, "the client was closed", {}});
    engine_.keeper().drop(own_lease());
  } else if (claim_.state() == State::kHeld || claim_.state() == State::kReleasing) {
    stop_holding();
    claim_.begin_release();
    signal_loss({Errc::kCancelled, "the client was closed", {}});
    // Revoking the lease without a release would start the lock delay.
    is_closed_ = true;
    engine_.remote_release(end_hold().then([this](const Result<void>& result) { hold_ended(result); }));
  }
}

void LockClaim::discard() {
  if (!is_closed_) engine_.discard(number_);
}

void LockClaim::cancel_wait() {
  if (claim_.is_pending() && cancelled_.get() != nullptr) {
    cancelled_->fulfill();
  }
}

void LockClaim::lease_lost(Error why) {
  if (claim_.state() == State::kHeld && why.code == Errc::kLeaseNotFound &&
      now() + std::min(options_.at_most / 10, kMaximumHoldSkew) >= hold_ends_at_)
    return end_maximum_hold();
  claim_.lost();
  if (claim_.state() == State::kRestarting && interrupt_.get() != nullptr) interrupt_->fulfill();
  if (claim_.state() == State::kLost) report_loss(why);
}

void LockClaim::end_maximum_hold() {
  if (claim_.state() != State::kHeld) return;
  claim_.maximum_hold_ended();
  is_overdue_ = true;
  report_loss({Errc::kLimitExceeded,
               "the maximum hold time of " + duration_text(options_.at_most) + " has passed",
               {}});
}

/// A release would skip the lock delay, so such a lock waits for its lease.
void LockClaim::release_overdue() {
  if (options_.lock_delay > milliseconds(0)) return;
  engine_.remote_release(
      release_claim(engine_.caller(), {name_, claim_.token(), "", end_reason_}, engine_.call_deadline(), [] {
        return false;
      }).ignoreResult());
}

void LockClaim::signal_loss(const Error& why) {
  lease_state_->lose(why);
  for (auto& [number, guard] : guards_) {
    if (guard.interrupt) guard.interrupt();
    guard.end_waits({});
  }
}

void LockClaim::report_loss(const Error& why) {
  stop_holding();
  signal_loss(why);
  if (why.code == Errc::kUnavailable) set_end_reason({client::EndReason::Kind::kLostContact});
  engine_.warn("lost the lock \"" + name_ + "\": " + why.message);
  withdraw();
  for (const auto& guard : guards_) {
    if (guard.second.on_lost) {
      engine_.notify([on_lost = guard.second.on_lost, told = to_public(named(why.code, why.message))]() {
        on_lost(told);
      });
    }
  }
}

void LockClaim::leave_nothing() {
  // A grant can arrive in the same turn of the loop as the cancellation, so the claim may be held already.
  stop_holding();
  if (granting_) revoke_when_granted();
  if (own_lease()) lease_state_->suspend();
  withdraw();
}

/// Dropping a request for a lease that a member has received would leave that lease behind for its TTL.
void LockClaim::revoke_when_granted() {
  auto granting = *std::exchange(granting_, std::nullopt);
  if (engine_.calls().current().get() == nullptr) return;
  auto revoke = [&engine = engine_](const Result<Granted>& granted) -> kj::Promise<void> {
    if (!granted) return kj::READY_NOW;
    return revoke_lease(engine.caller(), granted->lease, engine.call_deadline()).ignoreResult();
  };
  engine_.release_unused(granting.addBranch().then(std::move(revoke)));
}

void LockClaim::withdraw() {
  engine_.keeper().drop(own_lease());
  clean_up(claim_.withdraw());
}

void LockClaim::clean_up(const session::Cleanup& cleanup) {
  using First = session::Cleanup::First;
  if (!cleanup.lease) return;
  // One TTL after the last renewal, the lease expires and takes the claim with it.
  const Instant over = now() + std::max<Duration>(options_.ttl, engine_.options().call_timeout);
  Caller& caller = engine_.caller();
  kj::Promise<Result<void>> first = Result<void>();
  if (cleanup.first == First::kRelease && !release_options_.cancel) {
    first = release_claim(caller, {name_, claim_.token(), release_options_.successor, end_reason_}, over,
                          [] { return false; });
  } else if (cleanup.first != First::kNothing) {
    first = cancel_claim(caller, {name_, cleanup.lease, number_, cleanup.sequence}, over);
  }
  engine_.remote_release(
      first.then([&caller, lease = cleanup.lease, over, reason = end_reason_](const Result<void>&) {
        return revoke_lease(caller, lease, over, reason).ignoreResult();
      }));
}

Error LockClaim::named(Errc code, const std::string& message) const {
  return {code, "lock \"" + name_ + "\": " + message, {}};
}

}  // namespace holdfast::sdk
