#include "client/held/lock_claim.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "client/calls/errors.h"
#include "client/calls/lock_requests.h"
#include "client/calls/requests.h"
#include "client/calls/wire.h"
#include "client/clock.h"

namespace holdfast::sdk {

namespace {

constexpr milliseconds kDowngradeRetryPause{500};
/// How long closing the client waits for the lease of a cancelled request, in order to revoke it.
constexpr milliseconds kLateLeaseWait{250};
/// A leader that may not read its lock may get that right.
constexpr milliseconds kAfterRefusedLook{5000};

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
                                : kNever) {
  for (const LeaseId lease : wish_.inside) engine_.keeper().expose(lease);
  engine_.idle_leases().pin(wish_.around);
}

LockClaim::~LockClaim() noexcept(false) { engine_.idle_leases().unpin(wish_.around); }

Result<HeldLock> LockClaim::start_holding(Token token) {
  outage_ended();
  state_ = State::kHeld;
  token_ = token;
  HeldLocks::Claim claim = wish_.claim();
  claim.lease = lease_state_->lease();
  engine_.held_locks().add(number_, std::move(claim));
  guards_.emplace(number_, Guard{options_.on_lost, options_.shared});
  if (wish_.on_asked_to_resign || wish_.interrupt) {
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
        if (wish_.interrupt) wish_.interrupt();
        if (wish_.on_asked_to_resign) engine_.notify(wish_.on_asked_to_resign);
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
    if (result && can_reuse_lease()) {
      engine_.idle_leases().add(*lease_state_, options_.ttl);
    } else {
      release_remote_claim(false);
    }
    releasing_.reset();
    lease_state_->suspend();
    discard();
    return result;
  });
}

bool LockClaim::can_reuse_lease() const {
  return lease_ && !is_closed_ && !was_repeated_ && !releasing_->cancel && downgrade_ == Downgrade::kNone &&
         !lease_state_->is_exposed();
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
  if (is_unknown(code) || is_safe_to_retry(code)) {
    auto retry = [this] {
      if (state_ == State::kHeld) engine_.spawn(downgrade().ignoreResult());
    };
    retrying_downgrade_ = engine_.loop()
                              .timer()
                              .afterDelay(delay(kDowngradeRetryPause))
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
  return release_claim(engine_.caller(), {name_, token_, successor}, deadline, [this] {
    was_repeated_ = true;
    return lease_state_->is_safe();
  });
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
  if (wish_.interrupt) wish_.interrupt();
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
