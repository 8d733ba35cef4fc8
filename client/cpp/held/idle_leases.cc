#include "client/cpp/held/idle_leases.h"

#include <algorithm>
#include <utility>

#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {
constexpr std::size_t kMostSpares = 4;
/// A review visits every idle lease, and a burst can leave thousands.
constexpr milliseconds kBetweenReviews{20};
}  // namespace

IdleLeases::IdleLeases(net::EventLoop& loop, LeaseKeeper& keeper, Callback<void(LeaseId)> revoke)
    : keeper_(keeper), revoke_(std::move(revoke)), alarm_(loop) {}

void IdleLeases::add(std::shared_ptr<session::Lease> lease, const LeaseState& released) {
  auto state = released.for_next_holder();
  const auto review_soon = [this](const auto&) { review_at(now()); };
  keeper_.keep(lease, {.state = state, .on_lost = review_soon, .on_renewed = review_soon, .is_idle = true});
  const Instant at = now();
  review_at(lease->idle_until(at, false));
  idle_.push_front({std::move(lease), std::move(state), at});
}

std::optional<IdleLeases::Idle> IdleLeases::take(milliseconds ttl, bool outlasts_release) {
  const Instant at = now();
  const auto found = std::ranges::find_if(idle_, [&](const Idle& idle) {
    if (outlasts_release && at >= idle.lease->idle_until(idle.since, false)) return false;
    return idle.lease->ttl() == ttl && idle.lease->is_reusable(at) && !idle.state->is_exposed() &&
           !pins_.contains(idle.lease->id());
  });
  if (found == idle_.end()) return std::nullopt;
  Idle taken = std::move(*found);
  idle_.erase(found);
  return taken;
}

void IdleLeases::pin(const std::vector<LeaseId>& leases) {
  for (const LeaseId lease : leases) ++pins_[lease];
}

void IdleLeases::unpin(const std::vector<LeaseId>& leases) {
  for (const LeaseId lease : leases) {
    if (--pins_[lease] == 0) pins_.erase(lease);
  }
}

void IdleLeases::revoke_all() {
  for (const Idle& idle : std::exchange(idle_, {})) give_up(*idle.lease);
}

void IdleLeases::review() {
  const Instant at = now();
  Instant next = kNever;
  std::vector<milliseconds> spare_ttls;
  for (auto idle = idle_.begin(); idle != idle_.end();) {
    const session::Lease& lease = *idle->lease;
    const bool is_spare = spare_ttls.size() < kMostSpares && !idle->state->is_exposed() &&
                          std::ranges::count(spare_ttls, lease.ttl()) == 0;
    const Instant until = lease.idle_until(idle->since, is_spare);
    if (until <= at || lease.is_over()) {
      give_up(lease);
      idle = idle_.erase(idle);
      continue;
    }
    if (is_spare) spare_ttls.push_back(lease.ttl());
    next = std::min(next, until);
    ++idle;
  }
  next_review_ = kNever;
  review_at(std::max<Instant>(next, at + kBetweenReviews));
}

void IdleLeases::review_at(Instant time) {
  if (time >= next_review_) return;
  next_review_ = time;
  alarm_.set_after(std::max(time - now(), Duration(0)), [this] { review(); });
}

/// A lease that could not be renewed is left to expire, because a failed revocation would log an outage.
void IdleLeases::give_up(const session::Lease& lease) {
  keeper_.drop(lease.id());
  if (lease.safe_for(now()) > Duration(0) || lease.state() == session::Lease::State::kRefuted)
    revoke_(lease.id());
}

}  // namespace holdfast::sdk
