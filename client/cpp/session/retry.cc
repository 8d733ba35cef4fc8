#include "client/cpp/session/retry.h"

#include <algorithm>

#include "base/seeded_bug.h"

namespace holdfast::session {

using Action = Decision::Action;

namespace {
/// Of a call's time, the least that is worth another attempt.
constexpr Duration kLeastAttempt = milliseconds(50);
/// Of an attempt's time, the most that is reserved for delays of the response.
constexpr Duration kMaxResponseMargin = milliseconds(200);

/// Whether a member can return the error without looking up the outcome of earlier attempts.
bool precedes_state_machine(Errc code) {
  return is_access_refusal(code) || code == Errc::kInvalidArgument || code == Errc::kNotEnabled ||
         code == Errc::kWrongCluster || code == Errc::kCorrupt || code == Errc::kStorage ||
         code == Errc::kStateDiffers;
}
}  // namespace

milliseconds member_timeout(Duration limit, Duration round_trip) {
  const Duration left = limit - std::min(round_trip, limit / 2);
  const Duration timeout = left - std::min(left / 8, kMaxResponseMargin);
  return std::max(milliseconds(1), std::chrono::duration_cast<milliseconds>(timeout));
}

Retry::Retry(Repeat repeat, Instant deadline, Random random, Pause pause)
    : repeat_(repeat), deadline_(deadline), random_(random), pause_(pause) {}

Decision Retry::after(Outcome outcome, Instant now) {
  ++attempts_;
  switch (outcome.kind) {
    case Outcome::Kind::kSuccess:
      return {};
    case Outcome::Kind::kNotSent:
      return again(now, true);
    case Outcome::Kind::kLost:
      return lost(now);
    case Outcome::Kind::kSessionGone: {
      if (ambiguous_ && !HOLDFAST_SEEDED_BUG(client_writes_again_under_a_new_session)) {
        return {.action = Action::kGiveUnknown};  // what the session remembered of the first attempt is gone
      }
      Decision decision = again(now, false);
      decision.new_session = true;
      return decision;
    }
    case Outcome::Kind::kError:
      break;
  }
  if (ambiguous_ && precedes_state_machine(outcome.code)) return {.action = Action::kGiveUnknown};
  if (is_unknown(outcome.code)) {
    return lost(now);
  }
  // Nothing changes by asking again, but what is known of an earlier attempt.
  if (outcome.code == Errc::kDiskFull && !ambiguous_) return {};
  // Members may have different limits: another one may have taken what this one refuses.
  if (outcome.code == Errc::kLimitExceeded && ambiguous_) return again(now, true);
  if (is_safe_to_retry(outcome.code) || outcome.code == Errc::kSessionWindowFull) {
    Decision decision = again(now, outcome.code != Errc::kSessionWindowFull);
    // The last word of a member that refused says more than "unavailable" would.
    if (decision.action == Action::kGiveUnavailable && outcome.code == Errc::kOverloaded) {
      decision.action = Action::kGiveAnswer;
    }
    return decision;
  }
  return {};
}

Decision Retry::lost(Instant now) {
  if (repeat_ == Repeat::kNever && !HOLDFAST_SEEDED_BUG(client_repeats_what_has_no_stamp)) {
    return {.action = Action::kGiveUnknown};
  }
  ambiguous_ = repeat_ != Repeat::kRead;
  return again(now, true);
}

Decision Retry::again(Instant now, bool elsewhere) {
  Duration pause = pause_.first;
  for (int i = 1; i < attempts_ && pause < pause_.longest; ++i) {
    pause *= 2;
  }
  pause = std::min(pause, pause_.longest);
  pause = pause / 2 + Duration(random_.below(static_cast<std::uint64_t>(pause.count()) / 2 + 1));
  // What is sent too late to be answered tells nothing new, and makes unknown what was certain.
  const Duration needed = ambiguous_ ? Duration(0) : kLeastAttempt;
  if (now + pause + needed >= deadline_) {
    Decision decision = give_up();
    decision.elsewhere = elsewhere;
    return decision;
  }
  return {.action = Action::kAgain, .at = now + pause, .elsewhere = elsewhere};
}

Decision Retry::give_up() const {
  const bool told = ambiguous_ && !HOLDFAST_SEEDED_BUG(client_calls_an_ambiguous_write_refused);
  return {.action = told ? Action::kGiveUnknown : Action::kGiveUnavailable};
}

}  // namespace holdfast::session
