#include "registry/operator_marks.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "registry/instance_memory.h"

namespace holdfast::registry {

namespace {

using Cause = Departure::Cause;

bool is_over(ClusterTime since, ClusterTime now) { return now - since >= OperatorMarks::kKept; }
bool is_over(const MaintenanceFlag& flag, ClusterTime now) {
  return flag.absent_since && is_over(*flag.absent_since, now);
}

bool may_be_last_known(const Departure& departure) {
  return departure.cause == Cause::kLost && !departure.is_dropped;
}

}  // namespace

Result<void> OperatorMarks::set_maintenance(const InstanceKey& instance, bool is_registered, ClusterTime now,
                                            const std::string& reason) {
  if (flags_.size() >= kMaxMaintenanceFlags && !flags_.contains(instance)) {
    for (auto flag = flags_.begin(); flag != flags_.end();) {
      flag = is_over(flag->second, now) ? erase_flag(flag) : std::next(flag);
    }
    if (flags_.size() >= kMaxMaintenanceFlags) {
      return fail(
          Errc::kLimitExceeded,
          "the limit of " + std::to_string(flags_.size()) +
              " instances in maintenance mode has been reached; put some of them back into rotation first");
    }
  }
  put_flag(instance, {is_registered ? std::nullopt : std::optional(now), reason});
  return {};
}

bool OperatorMarks::clear_maintenance(const InstanceKey& instance, ClusterTime now) {
  const auto flag = flags_.find(instance);
  if (flag == flags_.end()) return false;
  const bool was_set = !is_over(flag->second, now);
  erase_flag(flag);
  return was_set;
}

bool OperatorMarks::appear(const InstanceKey& instance, ClusterTime now) {
  const auto flag = flags_.find(instance);
  if (flag == flags_.end()) return false;
  if (is_over(flag->second, now)) {
    erase_flag(flag);
    return false;
  }
  if (flag->second.absent_since) put_flag(instance, {std::nullopt, flag->second.reason});
  return true;
}

void OperatorMarks::disappear(const InstanceKey& instance, Departure departure) {
  if (const auto flag = flags_.find(instance); flag != flags_.end())
    put_flag(instance, {departure.time, flag->second.reason});
  if (const auto before = departures_.find(instance); before != departures_.end() && !departure.deregistered)
    departure.deregistered = before->second.deregistered;
  put_departure(instance, departure);
  forget_old_departures(departure.time);
}

void OperatorMarks::deregister_lost(const InstanceKey& instance, Revision revision) {
  Departure departure = departures_.at(instance);
  departure.deregistered = revision;
  departure.cause = Cause::kLostThenDeregistered;
  put_departure(instance, departure);
}

bool OperatorMarks::has_used(std::uint64_t address, const std::string& service) const {
  const auto found = by_address_.lower_bound({address, {service, ""}});
  return found != by_address_.end() && found->first == address && found->second.first == service;
}

std::vector<InstanceKey> OperatorMarks::take_address(std::uint64_t address) {
  std::vector<InstanceKey> dropped;
  for (auto next = by_address_.lower_bound({address, {}});
       next != by_address_.end() && next->first == address;) {
    const InstanceKey instance = (next++)->second;
    Departure departure = departures_.at(instance);
    departure.address = 0;
    if (may_be_last_known(departure)) {
      departure.is_dropped = true;
      dropped.push_back(instance);
    }
    put_departure(instance, departure);
  }
  return dropped;
}

std::vector<InstanceKey> OperatorMarks::drop_lost(ClusterTime time, std::size_t most) {
  std::vector<InstanceKey> dropped;
  while (dropped.size() < most && !losses_.empty() && losses_.begin()->first <= time) {
    const InstanceKey& instance = dropped.emplace_back(losses_.begin()->second);
    Departure departure = departures_.at(instance);
    departure.is_dropped = true;
    put_departure(instance, departure);
  }
  return dropped;
}

std::optional<ClusterTime> OperatorMarks::oldest_loss() const {
  return losses_.empty() ? std::nullopt : std::optional(losses_.begin()->first);
}

bool OperatorMarks::is_lost(const InstanceKey& instance) const {
  const auto found = departures_.find(instance);
  return found != departures_.end() && found->second.cause == Cause::kLost;
}

bool OperatorMarks::was_there(const InstanceKey& instance, ClusterTime now) const {
  const auto found = departures_.find(instance);
  return found != departures_.end() && !is_over(found->second.time, now);
}

bool OperatorMarks::had_passed(const InstanceKey& instance, ClusterTime now) const {
  return was_there(instance, now) && is_lost(instance) && departures_.at(instance).has_passed;
}

bool OperatorMarks::is_deregistered_after(const InstanceKey& instance, Revision registered,
                                          ClusterTime now) const {
  return was_there(instance, now) && departures_.find(instance)->second.deregistered > registered;
}

std::vector<std::string> OperatorMarks::lost_together(const std::string& service) const {
  const auto first = departures_.lower_bound(InstanceKey(service, ""));
  auto end = first;
  ClusterTime before = ClusterTime::min();
  for (; end != departures_.end() && end->first.first == service; ++end) {
    const Departure& departure = end->second;
    const bool left_with_lease = departure.cause != Cause::kDeregistered;
    before = std::max(before, left_with_lease ? departure.time - kLostTogether : departure.time);
  }
  std::vector<std::string> ids;
  for (auto next = first; next != end; ++next) {
    const auto& [key, departure] = *next;
    if (may_be_last_known(departure) && departure.time > before && !flags_.contains(key))
      ids.push_back(key.second);
  }
  return ids;
}

void OperatorMarks::load(InstanceKey instance, MaintenanceFlag flag) {
  const auto [row, is_new] = flags_.insert_or_assign(std::move(instance), flag);
  if (is_new) memory_bytes_ += mark_memory_bytes(row->first);
}

void OperatorMarks::load(InstanceKey instance, Departure departure) {
  by_time_.emplace(departure.time, instance);
  if (may_be_last_known(departure)) losses_.emplace(departure.time, instance);
  if (departure.address != 0) by_address_.emplace(departure.address, instance);
  const auto [row, is_new] = departures_.insert_or_assign(std::move(instance), departure);
  if (is_new) memory_bytes_ += mark_memory_bytes(row->first);
}

void OperatorMarks::put_flag(const InstanceKey& instance, MaintenanceFlag flag) {
  const auto found = flags_.find(instance);
  flag_changes_.touch(instance, found == flags_.end() ? nullptr : &found->second);
  load(instance, flag);
}

OperatorMarks::Flags::iterator OperatorMarks::erase_flag(Flags::iterator flag) {
  flag_changes_.touch_erased(flag->first, flag->second);
  memory_bytes_ -= mark_memory_bytes(flag->first);
  return flags_.erase(flag);
}

void OperatorMarks::put_departure(const InstanceKey& instance, const Departure& departure) {
  const auto before = departures_.find(instance);
  if (before != departures_.end()) unindex(instance, before->second);
  departure_changes_.touch(instance, before == departures_.end() ? nullptr : &before->second);
  load(instance, departure);
}

void OperatorMarks::unindex(const InstanceKey& instance, const Departure& departure) {
  by_time_.erase({departure.time, instance});
  losses_.erase({departure.time, instance});
  by_address_.erase({departure.address, instance});
}

void OperatorMarks::forget_old_departures(ClusterTime now) {
  while (departures_.size() > kMostDepartures || is_over(by_time_.begin()->first, now)) {
    const auto oldest = departures_.find(by_time_.begin()->second);
    departure_changes_.touch_erased(oldest->first, oldest->second);
    memory_bytes_ -= mark_memory_bytes(oldest->first);
    unindex(oldest->first, oldest->second);
    departures_.erase(oldest);
  }
}

}  // namespace holdfast::registry
