#include "client/cpp/session/search.h"

#include <algorithm>

namespace holdfast::session {

namespace {
constexpr milliseconds kBeforeSecondRound{250};
constexpr Duration kFirstRoundPause = std::chrono::seconds(2);
constexpr int kMaxRoundDoublings = 2;
constexpr milliseconds kProbeWait{300};  // includes the start of the second round
constexpr int kRoundTripsToConnect = 3;
/// If two of five members are partitioned, one of two other members has a leader.
constexpr Search::Round kOpenRounds = 2;
}  // namespace

MemberAction action_after(Errc code) {
  const bool may_affect_all = code == Errc::kUnavailable || code == Errc::kNotLeader || is_unknown(code) ||
                              code == Errc::kNotCommitted || code == Errc::kOverloaded;
  return may_affect_all ? MemberAction::kSuspect : MemberAction::kLeave;
}

bool proves_member(Errc code) { return !is_safe_to_retry(code) && !is_unknown(code); }

void Search::reset() {
  rounds_ = 0;
  has_failure_ = false;
  next_round_at_ = probing_until_ = Instant::min();
}

Search::Round Search::start_round(Instant now, Duration round_trip) {
  // The second round needs no further failure, because the first round may have reached a hung member.
  has_failure_ = rounds_ == 0;
  if (rounds_ == 0) {
    next_round_at_ = now + kBeforeSecondRound;
  } else {
    const Duration half = kFirstRoundPause * (1 << std::min(rounds_ - 1, kMaxRoundDoublings)) / 2;
    next_round_at_ = now + half + Duration(random_.below(static_cast<std::uint64_t>(half.count()) + 1));
  }
  probing_until_ = now + kProbeWait + kRoundTripsToConnect * round_trip;
  ++rounds_;
  return ++last_round_;
}

bool Search::repeats_probe(Round round, Instant now) const {
  return round + kOpenRounds > last_round_ && (has_failure_ || now < next_round_at_);
}

}  // namespace holdfast::session
