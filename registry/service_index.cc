#include "registry/service_index.h"

#include <algorithm>

#include "base/letter_case.h"
#include "base/seeded_bug.h"

namespace holdfast::registry {

namespace {

/// A stored command may name any span.
ClusterTime after(ClusterTime start, milliseconds span) {
  return start > ClusterTime::max() - span ? ClusterTime::max() : start + span;
}

template <typename Set>
void insert_or_erase(Set& set, typename Set::value_type item, bool is_inserted) {
  if (is_inserted) {
    set.insert(std::move(item));
  } else {
    set.erase(item);
  }
}

}  // namespace

void ServiceIndex::add(const std::string& service, const Instance& instance) {
  if (!instance.removed) change(service, instance, true);
}

void ServiceIndex::remove(const std::string& service, const Instance& instance) {
  if (!instance.removed) change(service, instance, false);
}

void ServiceIndex::change(const std::string& name, const Instance& instance, bool is_added) {
  const auto [found, is_new] = services_.try_emplace(name);
  if (is_new) by_lower_case_.emplace(lower_case(name), name);
  Service& service = found->second;
  schedule_removal(name, service, false);

  is_added ? service.health.add(instance) : service.health.remove(instance);
  const auto count = [is_added](std::size_t& number) { is_added ? ++number : --number; };
  if (instance.health == Health::kWarning) count(service.warning);
  if (!instance.maintenance && !is_critical(instance))
    count(instance.health == Health::kWarning ? service.warning_in_rotation : service.passing_in_rotation);
  if (needs_check_daemon(instance)) count(service.needing_daemon);
  const Check& check = instance.check;
  if (is_critical(instance) && check.remove_after > milliseconds(0)) {
    insert_or_erase(service.removals, {after(instance.health_changed, check.remove_after), instance.id},
                    is_added);
  }
  if (!is_critical(instance) && check.kind == Check::Kind::kTtl) {
    insert_or_erase(marks_due_, {after(instance.marked, check.interval), {name, instance.id}}, is_added);
  }

  schedule_removal(name, service, true);
  if (service.health.all() > 0) {
    counts_[name] = service.health.all();
    return;
  }
  by_lower_case_.erase({lower_case(name), name});
  counts_.erase(name);
  services_.erase(found);
}

void ServiceIndex::schedule_removal(const std::string& name, const Service& service, bool is_added) {
  if (service.removals.empty()) return;
  const HealthCount& health = service.health;
  const Deadlines::value_type due(service.removals.begin()->first, name);
  const bool has_healthy =
      health.routing() == Routing::kHealthy || HOLDFAST_SEEDED_BUG(broken_check_empties_a_service);
  if (has_healthy) insert_or_erase(removals_due_, due, is_added);
  // DO NOT CHANGE: members of 0.3.0 apply the same entries with this rule.
  if (2 * health.critical() <= health.all() && (has_healthy || health.in_rotation() == 0)) {
    insert_or_erase(legacy_removals_due_, due, is_added);
  }
}

HealthCount ServiceIndex::health(std::string_view service) const {
  const auto found = services_.find(service);
  return found == services_.end() ? HealthCount() : found->second.health;
}

std::vector<std::string> ServiceIndex::spellings(std::string_view name) const {
  const std::string lower = lower_case(name);
  std::vector<std::string> found;
  for (auto next = by_lower_case_.lower_bound({lower, ""});
       next != by_lower_case_.end() && next->first == lower; ++next) {
    found.push_back(next->second);
  }
  return found;
}

std::optional<ClusterTime> ServiceIndex::next_deadline(bool has_routing) const {
  const Deadlines& removals = removals_due(has_routing);
  ClusterTime first = ClusterTime::max();
  if (!marks_due_.empty()) first = marks_due_.begin()->first;
  if (!removals.empty()) first = std::min(first, removals.begin()->first);
  return first == ClusterTime::max() ? std::nullopt : std::optional(first);
}

std::optional<InstanceKey> ServiceIndex::unmarked(ClusterTime now) const {
  if (marks_due_.empty() || marks_due_.begin()->first > now) return std::nullopt;
  return marks_due_.begin()->second;
}

std::optional<InstanceKey> ServiceIndex::to_remove(ClusterTime now, bool has_routing) const {
  const Deadlines& removals = removals_due(has_routing);
  if (removals.empty() || removals.begin()->first > now) return std::nullopt;
  const std::string& service = removals.begin()->second;
  return InstanceKey(service, services_.at(service).removals.begin()->second);
}

}  // namespace holdfast::registry
