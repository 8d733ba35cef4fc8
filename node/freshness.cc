#include "node/freshness.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::node {

LeaderContact::LeaderContact(MemberId self, Duration election_timeout)
    : self_(self),
      election_timeout_(election_timeout),
      max_age_(std::max<Duration>(std::chrono::seconds(2), election_timeout * 5 / 2)) {}

void LeaderContact::leader_changed(MemberId leader, Instant now) {
  if (std::exchange(leader_, leader) != leader) changed_ = now;
  if (leader) resume(now);
}

void LeaderContact::heard(Instant now) {
  if (HOLDFAST_SEEDED_BUG(heartbeat_proves_freshness)) caught_up(now);
  if (now - heard_ > max_age_ / 2) resume(now);
  heard_ = now;
}

/// An election or a stalled leader makes the age grow on all members, so a member gets time to catch up
/// afterwards. It gets that time only once, or a link that keeps failing would hide a member that is behind.
void LeaderContact::resume(Instant now) {
  if (!resumed_ && !is_behind()) resumed_ = now;
  heard_ = now;
}

void LeaderContact::caught_up(Instant asked_at) {
  current_at_ = std::max(current_at_.value_or(asked_at), asked_at);
  if (resumed_ && *resumed_ <= asked_at) resumed_.reset();
}

bool LeaderContact::is_behind() const {
  return heard_ - current_at_.value_or(started_) > max_age_ &&
         (!resumed_ || heard_ - *resumed_ > max_age_ / 2);
}

Freshness LeaderContact::freshness(Instant now) const {
  Freshness result{now - current_at_.value_or(started_), current_at_.has_value(), is_behind(), std::nullopt};
  if (!leader_) {
    result.leaderless = now - changed_;
  } else if (silence(now) > election_timeout_) {
    result.leaderless = silence(now);
  }
  return result;
}

}  // namespace holdfast::node
