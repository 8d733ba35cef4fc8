#include "lock/claim.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/seeded_bug.h"

namespace holdfast::lock {

void Queue::insert(Waiter waiter) {
  const Ticket ticket = waiter.ticket;
  const bool inserted = waiters_.emplace(ticket, std::move(waiter)).second;
  INVARIANT(inserted, "two waiters with one ticket have no order");
  order_.insert(place_of(ticket),
                ticket);  // at the end, but for a checkpoint's rows, which come in any order
}

void Queue::erase(Ticket ticket) {
  const auto place = place_of(ticket);
  INVARIANT(place != order_.end() && *place == ticket, "a waiter left a queue that it was not in");
  waiters_.erase(ticket);
  if (place != order_.begin() + first_) {
    order_.erase(place);
  } else if (++first_ > std::ssize(order_) / 2) {
    order_.erase(order_.begin(), order_.begin() + std::exchange(first_, 0));
  }
}

const Waiter* Queue::find(Ticket ticket) const {
  const auto found = waiters_.find(ticket);
  return found == waiters_.end() ? nullptr : &found->second;
}

Waiter* Queue::find(Ticket ticket) {
  const auto found = waiters_.find(ticket);
  return found == waiters_.end() ? nullptr : &found->second;
}

std::size_t Queue::position(Ticket ticket) const {
  const auto place = place_of(ticket);
  INVARIANT(place != order_.end() && *place == ticket, "who does not wait has no position");
  return static_cast<std::size_t>(place - order_.begin() - first_) + 1;
}

std::vector<Ticket>::const_iterator Queue::place_of(Ticket ticket) const {
  if (order_.empty() || order_.back() < ticket) return order_.end();
  return std::lower_bound(order_.begin() + first_, order_.end(), ticket);
}

std::uint32_t Lock::permits() const {
  if (!permit_numbers.empty()) return permit_numbers.begin()->first;
  if (!holders.empty() || !lost.empty() || queue.empty()) return 0;
  return queue.waiters().begin()->second.terms.permits;
}

bool Lock::admits(Mode mode, std::uint32_t of_permits) const {
  const std::size_t taken = holders.size() + lost.size();
  if (taken == 0) return true;
  if (mode == Mode::kPermit) {
    const std::size_t limit =
        HOLDFAST_SEEDED_BUG(permit_ignores_smaller_numbers) ? of_permits : std::min(of_permits, permits());
    return taken < limit + (HOLDFAST_SEEDED_BUG(one_permit_too_many) ? 1U : 0U);
  }
  const Mode present = (holders.empty() ? lost : holders).begin()->second.mode;
  if (HOLDFAST_SEEDED_BUG(two_leaders) && mode == Mode::kCandidate) return present == mode && taken == 1;
  return mode == Mode::kShared && present == Mode::kShared;
}

const Waiter* Lock::find_candidate(std::string_view name) const {
  if (name.empty()) return nullptr;
  const Waiter* by_value = nullptr;
  for (const auto& [ticket, waiter] : queue.waiters()) {
    if (waiter.mode != Mode::kCandidate || waiter.is_joint) continue;
    if (waiter.owner == name) return &waiter;
    if (by_value == nullptr && waiter.terms.value == name) by_value = &waiter;
  }
  return by_value;
}

}  // namespace holdfast::lock
