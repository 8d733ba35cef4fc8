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
  if (const auto due = next_removal(service)) removals_due_.erase({*due, name});

  is_added ? service.health.add(instance) : service.health.remove(instance);
  const Check& check = instance.check;
  if (is_critical(instance) && check.remove_after > milliseconds(0)) {
    insert_or_erase(service.removals, {after(instance.health_changed, check.remove_after), instance.id},
                    is_added);
  }
  if (!is_critical(instance) && check.kind == Check::Kind::kTtl) {
    insert_or_erase(marks_due_, {after(instance.marked, check.interval), {name, instance.id}}, is_added);
  }

  if (const auto due = next_removal(service)) removals_due_.emplace(*due, name);
  if (service.health.all() > 0) {
    counts_[name] = service.health.all();
    return;
  }
  by_lower_case_.erase({lower_case(name), name});
  counts_.erase(name);
  services_.erase(found);
}

std::optional<ClusterTime> ServiceIndex::next_removal(const Service& service) {
  const bool is_spared =
      service.health.ignores_health() && !HOLDFAST_SEEDED_BUG(broken_check_empties_a_service);
  if (is_spared || service.removals.empty()) return std::nullopt;
  return service.removals.begin()->first;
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

std::optional<ClusterTime> ServiceIndex::next_deadline() const {
  ClusterTime first = ClusterTime::max();
  if (!marks_due_.empty()) first = marks_due_.begin()->first;
  if (!removals_due_.empty()) first = std::min(first, removals_due_.begin()->first);
  return first == ClusterTime::max() ? std::nullopt : std::optional(first);
}

std::optional<InstanceKey> ServiceIndex::unmarked(ClusterTime now) const {
  if (marks_due_.empty() || marks_due_.begin()->first > now) return std::nullopt;
  return marks_due_.begin()->second;
}

std::optional<InstanceKey> ServiceIndex::to_remove(ClusterTime now) const {
  if (removals_due_.empty() || removals_due_.begin()->first > now) return std::nullopt;
  const std::string& service = removals_due_.begin()->second;
  return InstanceKey(service, services_.at(service).removals.begin()->second);
}

}  // namespace holdfast::registry
