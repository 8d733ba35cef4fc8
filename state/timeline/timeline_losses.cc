#include <algorithm>

#include "state/timeline/timeline.h"

/// A lost instance needs attention until its service has as many healthy instances as before the failure.
namespace holdfast::timeline {

namespace {

bool is_loss(const Event& event) {
  const bool is_involuntary = event.cause == Cause::kFailed || event.cause == Cause::kLostContact;
  return event.type == Type::kInstanceExpired || event.type == Type::kInstanceUnlisted ||
         (event.type == Type::kInstanceDeregistered && is_involuntary);
}

bool is_maintenance(const Event& event) {
  return event.type == Type::kMaintenanceStarted || event.type == Type::kMaintenanceEnded;
}

}  // namespace

bool Timeline::is_lost(const std::string& service, const std::string& id) const {
  const SubjectIndex* const found = find_service(service);
  return found != nullptr && lost_.contains({service, newest_state(*found, id)});
}

const Timeline::SubjectIndex* Timeline::find_service(const std::string& service) const {
  const auto& services = groups_.at(static_cast<std::size_t>(Group::kServices)).subjects;
  const auto found = services.find(service);
  return found != services.end() ? &found->second : nullptr;
}

std::uint64_t Timeline::newest_state(const SubjectIndex& service, const std::string& id) const {
  const auto instance = service.by_id.find(id);
  if (instance == service.by_id.end()) return 0;
  const std::vector<std::uint64_t>& numbers = instance->second;
  const auto newest = std::find_if(numbers.rbegin(), numbers.rend(), [this](std::uint64_t number) {
    return !is_maintenance(*rows_.events.find(number));
  });
  return newest != numbers.rend() ? *newest : 0;
}

/// A binary search over the numbers, because one command can expire thousands of instances.
std::optional<std::uint64_t> Timeline::healthy_before(const SubjectIndex& service, ClusterTime time) const {
  std::optional<std::uint64_t> healthy;
  for (std::uint64_t low = *service.numbers.begin(), high = *service.numbers.rbegin() + 1; low < high;) {
    const std::uint64_t middle = low + (high - low) / 2;
    const std::uint64_t number = *service.numbers.lower_bound(middle);
    if (const Event& event = *rows_.events.find(number); event.recorded < time) {
      healthy = event.healthy;
      low = number + 1;
    } else {
      high = middle;
    }
  }
  return healthy;
}

std::uint64_t Timeline::awaited_after(const Event& event, milliseconds ttl) const {
  if (!event.healthy || !is_loss(event)) return 0;
  const SubjectIndex* const service = find_service(event.subject);
  const Event* const previous =
      service != nullptr ? rows_.events.find(newest_state(*service, event.id)) : nullptr;
  const std::uint64_t one_more = *event.healthy + 1;
  if (previous == nullptr) return one_more;
  if (previous->type == Type::kInstanceUnlisted && previous->healthy) return previous->awaited;
  const bool was_critical = previous->type == Type::kInstanceCritical;
  if (!was_critical && ttl == milliseconds(0)) return one_more;

  // The failure happened earlier, so a replacement may be healthy already. The bound covers an instance that
  // never renewed its lease, and a fleet that was reduced in the meantime.
  const std::uint64_t bound = one_more + service->losses.size();
  const ClusterTime renewed = event.recorded - ttl;
  if (!was_critical && renewed - previous->recorded < ttl / 4) return bound;
  const auto before =
      healthy_before(*service, was_critical ? std::min(renewed, previous->recorded) : renewed);
  return std::clamp<std::uint64_t>(before.value_or(bound), 1, bound);
}

void Timeline::index_loss(SubjectIndex& service, std::uint64_t number, const Event& event) {
  if (is_maintenance(event)) return;
  if (const std::uint64_t previous = newest_state(service, event.id)) forget_loss(service, previous);
  if (event.awaited != 0) service.losses.emplace(event.awaited, number);
  // A loss from below level::kReasons has no counts, and ends only with the instance's next event.
  if (event.awaited != 0 || (!event.healthy && is_loss(event))) lost_.emplace(event.subject, number);
}

void Timeline::forget_loss(SubjectIndex& service, std::uint64_t number) {
  const Event& event = *rows_.events.find(number);
  service.losses.erase({event.awaited, number});
  lost_.erase({event.subject, number});
}

void Timeline::end_recovered_losses(SubjectIndex& service, std::uint64_t healthy) {
  while (!service.losses.empty() && service.losses.begin()->first <= healthy) {
    const std::uint64_t number = service.losses.begin()->second;
    forget_loss(service, number);
    Event ended = *rows_.events.find(number);
    ended.awaited = 0;
    rows_.events.put(number, std::move(ended));
  }
}

}  // namespace holdfast::timeline
