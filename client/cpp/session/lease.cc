#include "client/cpp/session/lease.h"

#include <algorithm>

#include "base/seeded_bug.h"

namespace holdfast::session {

namespace {
constexpr int kSafePercent = 90;
constexpr std::chrono::seconds kLatestHedge{5};
constexpr std::chrono::seconds kLongestRenewal{30};
constexpr int kMostDoublings = 20;
constexpr std::chrono::seconds kIdleTime{1};
constexpr std::chrono::minutes kLongestSpareTime{5};
constexpr int kSpareTtls = 30;  // bounds the renewals of a spare with a short TTL
}  // namespace

Instant safe_until(Instant sent_at, milliseconds ttl) {
  const int percent = HOLDFAST_SEEDED_BUG(client_is_sure_of_a_lock_too_long) ? 200 : kSafePercent;
  return sent_at + Duration(ttl) * percent / 100;
}

Lease::Lease(LeaseId id, milliseconds ttl, Instant sent_at)
    : id_(id), ttl_(ttl), renewed_at_(sent_at), due_(sent_at + Duration(ttl) / 3) {}

Duration Lease::safe_for(Instant now) const {
  return !is_over() && now < until() ? until() - now : Duration(0);
}

bool Lease::is_reusable(Instant now) const { return safe_for(now) > Duration(ttl_) / 2; }

Instant Lease::idle_until(Instant since, bool is_spare) const {
  if (!is_spare || is_over()) return since + kIdleTime;
  const Instant end = since + std::min<milliseconds>(kSpareTtls * ttl_, kLongestSpareTime);
  return std::max(since + kIdleTime, std::min(end, until()));
}

Instant Lease::next_event() const { return state_ == State::kGuarding ? std::min(due_, until()) : due_; }

/// Two members in a row can hang, and the third still renews the lease in time.
Duration Lease::late_after() const {
  const Duration usual = std::min<Duration>(Duration(ttl_) / 6, kLatestHedge);
  return std::clamp(round_trip_ * 5 / 4, usual, Duration(ttl_) / 3);
}

Duration Lease::attempt_limit() const {
  if (HOLDFAST_SEEDED_BUG(client_abandons_a_late_renewal)) return Duration(ttl_) / 6;
  return std::max(std::min<Duration>(Duration(ttl_) * 2 / 3, kLongestRenewal), late_after());
}

Renewal Lease::renewal(Instant now) const { return {now, claim_, has_instance_, confirmed_sequence_}; }

/// Only a held lock needs quick retries, because a new leader restarts all TTLs.
void Lease::attempt_failed(Instant now) {
  if (due_ != kNever) return;  // an earlier attempt has succeeded meanwhile
  const Duration first = std::clamp<Duration>(Duration(ttl_) / 20, milliseconds(5), milliseconds(250));
  const int doublings = state_ == State::kGuarding ? 0 : std::min(failures_++, kMostDoublings);
  due_ = now + std::min(first * (1 << doublings), Duration(ttl_) / 6);
}

std::optional<Renewed> Lease::answered(const Renewal& sent, const RenewalResult& result, Instant now) {
  if (check_lapse(now)) return std::nullopt;
  // A renewal can cross an acquire, a downgrade or a release. Its verdict then concerns an older belief.
  const bool is_current = sent.claim == claim_ || HOLDFAST_SEEDED_BUG(client_acts_on_a_crossed_verdict);
  if (result.ttl == milliseconds(0)) {
    if (result.claim.status != ClaimStatus::kLost) {
      state_ = State::kEnded;
    } else if (is_current) {
      state_ = State::kRefuted;
    }
    due_ = now;
    return std::nullopt;
  }
  const bool is_newest = sent.sent_at >= renewed_at_;
  if (is_newest) {
    renewed_at_ = HOLDFAST_SEEDED_BUG(client_counts_from_the_response) ? now : sent.sent_at;
    round_trip_ = now - sent.sent_at;
    ttl_ = result.ttl;
  }
  failures_ = 0;
  due_ = renewed_at_ + Duration(ttl_) / 3;
  return Renewed{is_current && is_newest ? result.claim : ClaimVerdict(),
                 sent.has_instance && result.instances == 0U,
                 sent.has_instance && result.sequence < sent.sequence};
}

bool Lease::check_lapse(Instant now) {
  if (state_ == State::kGuarding && now >= until()) state_ = State::kLapsed;
  return is_over();
}

void Lease::believe(ClaimBelief claim) {
  claim_ = claim;
  if (!is_over()) state_ = claim.token ? State::kGuarding : State::kRenewing;
}

void Lease::guard() {
  if (!is_over()) state_ = State::kGuarding;
}

void Lease::instance_confirmed(std::uint64_t sequence) {
  has_instance_ = true;
  confirmed_sequence_ = sequence;
}

}  // namespace holdfast::session
