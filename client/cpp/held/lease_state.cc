#include "client/cpp/held/lease_state.h"

#include <algorithm>

#include "client/cpp/clock.h"

namespace holdfast::sdk {

LeaseId LeaseState::lease() const {
  if (is_forked()) return lease_;  // nobody changes it there
  std::lock_guard guard(mutex_);
  return lease_;
}

Duration LeaseState::safe_for() const {
  if (is_forked()) return Duration(0);
  std::lock_guard guard(mutex_);
  Instant at = now();
  return lost_ || at >= safe_until_ ? Duration(0) : safe_until_ - at;
}

bool LeaseState::wait_lost(Duration limit) const {
  if (is_forked()) return true;
  constexpr Duration kLongest = std::chrono::hours(24 * 365);  // the library adds it to a clock
  std::unique_lock guard(mutex_);
  return changed_.wait_for(guard, std::clamp(limit, Duration(0), kLongest),
                           [this]() { return lost_.has_value(); });
}

std::optional<Error> LeaseState::loss() const {
  if (is_forked()) return Error{Errc::kInvalidArgument, "the lease belongs to the parent process", {}};
  std::lock_guard guard(mutex_);
  return lost_;
}

std::shared_ptr<LeaseState> LeaseState::for_next_holder() const {
  auto next = make_fork_safe<LeaseState>(lease(), Instant::min());
  next->is_exposed_ = is_exposed_;
  return next;
}

void LeaseState::guard() {
  std::lock_guard guard(mutex_);
  is_guarding_ = true;
}

bool LeaseState::extend(Instant safe_until) {
  std::lock_guard guard(mutex_);
  if (is_guarding_ && now() >= safe_until_) return false;
  safe_until_ = std::max(safe_until_, safe_until);
  return true;
}

void LeaseState::renew(LeaseId lease, Instant safe_until) {
  std::lock_guard guard(mutex_);
  lease_ = lease;
  safe_until_ = safe_until;
}

void LeaseState::suspend() {
  std::lock_guard guard(mutex_);
  safe_until_ = Instant::min();
}

void LeaseState::lose(Error why) {
  std::lock_guard guard(mutex_);
  safe_until_ = Instant::min();
  if (!lost_) {
    lost_ = std::move(why);
    changed_.notify_all();
  }
}

}  // namespace holdfast::sdk
