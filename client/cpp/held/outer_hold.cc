#include "client/cpp/held/outer_hold.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "client/cpp/calls/lock_requests.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"
#include "client/cpp/session/lease.h"

namespace holdfast::sdk {

namespace {

/// The holder renews after a third of the TTL. At this rate, about half of the TTL always remains safe.
constexpr int kPollsPerSafeTime = 6;
constexpr milliseconds kMinPollInterval{5};
/// Also bounds the delay after the machine resumes, because the loop's timers stop during a suspend.
constexpr milliseconds kMaxPollInterval{1000};
constexpr milliseconds kAfterRejectedWatch{5000};

struct OuterLease {
  milliseconds ttl;
  milliseconds remaining;
  bool may_hold_lock;
};

OuterLease read_outer_lease(schema::Leases::Lease::Reader lease, const std::string& lock) {
  const std::string attachment = "lock:" + lock;
  bool may_hold_lock = lease.getMore();
  for (const auto attached : lease.getAttached()) may_hold_lock |= string_of(attached) == attachment;
  return {time_of(lease.getTtlMs()), time_of(lease.getRemainingMs()), may_hold_lock};
}

const client::LockHolder* holder_with_token(const client::LockReport& report, Token token) {
  if (report.locks.empty()) return nullptr;
  for (const client::LockHolder& holder : report.locks.front().holders) {
    if (holder.token == token.value()) return &holder;
  }
  return nullptr;
}

Error outer_hold_ended() { return {Errc::kLeaseNotFound, "the enclosing hold has ended", {}}; }

}  // namespace

OuterHold::OuterHold(Engine& engine, std::vector<std::string> locks, Token token, LeaseId lease)
    : engine_(engine),
      locks_(std::move(locks)),
      token_(token),
      state_(make_fork_safe<LeaseState>(lease, Instant::min())),
      request_timeout_(engine.options().call_timeout) {}

kj::Promise<Result<void>> OuterHold::refresh() {
  const Instant sent_at = now();
  const auto ask = [lease = state_->lease(), lock = locks_.front()](const Attempt& attempt) {
    auto request = attempt.link.leases().showRequest();
    attempt.fill(request.initCall());
    request.setLease(lease.value());
    return ask_for_outcome<OuterLease>(kj::mv(request), [lock](schema::Leases::Lease::Reader shown) {
      return read_outer_lease(shown, lock);
    });
  };
  return engine_.caller()
      .call<OuterLease>(
          {"show the enclosing lease", session::Repeat::kRead, sent_at + request_timeout_, true}, ask)
      .then([this, sent_at](Result<OuterLease> lease) -> Result<void> {
        if (!lease && lease.error().code != Errc::kLeaseNotFound) return fail(std::move(lease.error()));
        if (!lease || !lease->may_hold_lock || lease->remaining == milliseconds(0))
          return fail(outer_hold_ended());
        // A member that does not respond must leave enough time to try another member.
        request_timeout_ = std::min(engine_.options().call_timeout, lease->ttl / 3);
        state_->extend(session::safe_until(sent_at, clamp_limit(lease->remaining)));
        return {};
      });
}

kj::Promise<Error> OuterHold::follow() {
  kj::Promise<Error> ended = await_expiry().exclusiveJoin(poll_lease());
  for (const std::string& lock : locks_) ended = ended.exclusiveJoin(watch_lock(lock, 0));
  return ended;
}

kj::Promise<Error> OuterHold::poll_lease() {
  return timer(std::max<Duration>(state_->safe_for() / kPollsPerSafeTime, kMinPollInterval))
      .then([this] { return refresh(); })
      .then([this](Result<void> refreshed) -> kj::Promise<Error> {
        if (!refreshed && refreshed.error().code == Errc::kLeaseNotFound) return std::move(refreshed.error());
        return poll_lease();
      });
}

kj::Promise<Error> OuterHold::await_expiry() {
  const Duration left = state_->safe_for();
  if (left > Duration(0)) return timer(left).then([this] { return await_expiry(); });
  return Error{
      Errc::kUnavailable, "no renewal of the enclosing lease was seen in time: it may have expired", {}};
}

/// Detects a release, an unlock or a downgrade immediately. A user who may not read the lock has only
/// poll_lease().
kj::Promise<Error> OuterHold::watch_lock(const std::string& lock, std::uint64_t seen) {
  return await_locks(engine_, {lock, {.holders_only = true}}, seen)
      .then([this, &lock](const Result<client::LockReport>& report) -> kj::Promise<Error> {
        if (!report) {
          return engine_.loop().timer().afterDelay(delay(kAfterRejectedWatch)).then([this, &lock] {
            return watch_lock(lock, 0);
          });
        }
        const client::LockHolder* const holder = holder_with_token(*report, token_);
        if (holder == nullptr) return outer_hold_ended();
        if (!holder->unlocked_by.empty())
          return Error{Errc::kLeaseNotFound, holder->unlocked_by + " unlocked the enclosing hold", {}};
        return watch_lock(lock, report->digest);
      });
}

kj::Promise<void> OuterHold::timer(Duration duration) {
  return engine_.loop().timer().afterDelay(delay(std::min<Duration>(duration, kMaxPollInterval)));
}

}  // namespace holdfast::sdk
