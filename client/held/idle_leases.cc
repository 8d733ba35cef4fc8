#include "client/held/idle_leases.h"

#include <algorithm>
#include <utility>

#include "client/clock.h"

namespace holdfast::sdk {

namespace {
constexpr milliseconds kIdleLeaseTime{1000};
}  // namespace

IdleLeases::IdleLeases(net::EventLoop& loop, LeaseKeeper& keeper, Callback<void(LeaseId)> revoke)
    : keeper_(keeper), revoke_(std::move(revoke)), alarm_(loop) {}

void IdleLeases::add(const LeaseState& released, milliseconds ttl) {
  auto state = released.for_next_holder();
  keeper_.transfer(state, [state](const Error& why) { state->lose(why); });
  idle_.push_front({std::move(state), ttl, now() + kIdleLeaseTime});
  revoke_due(now());
}

std::shared_ptr<LeaseState> IdleLeases::take(milliseconds ttl) {
  const auto found = std::ranges::find_if(idle_, [&](const Idle& idle) {
    const LeaseState& state = *idle.state;
    return idle.ttl == ttl && !state.is_exposed() && !pins_.contains(state.lease()) &&
           state.safe_for() > ttl / 2;
  });
  if (found == idle_.end()) return nullptr;
  auto state = std::move(found->state);
  idle_.erase(found);
  return state;
}

void IdleLeases::pin(const std::vector<LeaseId>& leases) {
  for (const LeaseId lease : leases) ++pins_[lease];
}

void IdleLeases::unpin(const std::vector<LeaseId>& leases) {
  for (const LeaseId lease : leases) {
    if (--pins_[lease] == 0) pins_.erase(lease);
  }
}

void IdleLeases::revoke_due(Instant time) {
  for (; !idle_.empty() && idle_.back().revoke_at <= time; idle_.pop_back()) {
    const LeaseId lease = idle_.back().state->lease();
    keeper_.drop(lease);
    revoke_(lease);
  }
  if (idle_.empty() || std::exchange(is_alarm_set_, true)) return;
  alarm_.set_after(idle_.back().revoke_at - time, [this] {
    is_alarm_set_ = false;
    revoke_due(now());
  });
}

}  // namespace holdfast::sdk
