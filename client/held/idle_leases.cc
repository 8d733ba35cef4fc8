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

void IdleLeases::add(std::shared_ptr<session::Lease> lease, const LeaseState& released) {
  auto state = released.for_next_holder();
  keeper_.keep(lease, {state, [state](const Error& why) { state->lose(why); }});
  idle_.push_front({std::move(lease), std::move(state), now() + kIdleLeaseTime});
  revoke_due(now());
}

std::optional<IdleLeases::Idle> IdleLeases::take(milliseconds ttl) {
  const Instant at = now();
  const auto found = std::ranges::find_if(idle_, [&](const Idle& idle) {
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

void IdleLeases::revoke_due(Instant time) {
  for (; !idle_.empty() && idle_.back().revoke_at <= time; idle_.pop_back()) {
    const LeaseId lease = idle_.back().lease->id();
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
