#include "tests/sim/health_checker.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

#include "state/feature_level.h"
#include "tests/sim/catalog/names.h"
#include "tests/sim/oracle.h"

namespace holdfast::sim {

namespace {

using registry::Health;
using registry::Instance;
using registry::InstanceKey;

bool awaits_mark(const Instance& instance) {
  return instance.check.kind == registry::Check::Kind::kTtl && instance.health != Health::kCritical;
}

bool awaits_removal(const Instance& instance) {
  return instance.health == Health::kCritical && !instance.removed &&
         instance.check.remove_after > milliseconds(0);
}

bool mark_is_overdue(const Instance& instance, ClusterTime now) {
  return awaits_mark(instance) && now - instance.marked >= instance.check.interval;
}

bool removal_is_due(const Instance& instance, ClusterTime now) {
  return awaits_removal(instance) && now - instance.health_changed >= instance.check.remove_after;
}

/// The fields that a client can see and that the simulator's clients vary.
auto visible_fields(const Instance& instance) {
  return std::tie(instance.lease, instance.port, instance.check, instance.health, instance.note,
                  instance.maintenance, instance.strict_health, instance.has_passed, instance.removed);
}

}  // namespace

void HealthChecker::begin_with(const state::Machine& machine) {
  last_known_.begin_with(machine);
  instances_ = machine.registry().all();
  std::erase_if(instances_, [](const auto& row) { return is_catalog_service(row.first.first); });
  revision_ = machine.revision();
  has_routing_ = machine.feature_level() >= state::level::kRouting;
}

void HealthChecker::check(const state::Command& command, const state::Applied& applied,
                          const state::Machine& machine) {
  const state::Operation& operation = command.operation;
  if (!applied.fresh) return;
  last_known_.check(command, applied, machine);
  has_routing_ = machine.feature_level() >= state::level::kRouting;
  if (const auto* mark = std::get_if<state::MarkInstance>(&operation))
    marked(*mark, applied.reply, machine.time());
  if (applied.reply) {
    if (const auto* wish = std::get_if<state::RegisterInstance>(&operation))
      registered(*wish, applied, machine);
    if (const auto* wish = std::get_if<state::DeregisterInstance>(&operation)) {
      instances_.erase({wish->service, wish->id});
      if (has_routing_) lost_after_passing_.erase({wish->service, wish->id});
    }
    if (const auto* expiry = std::get_if<state::ExpireChecks>(&operation))
      expired(applied, machine.time(), expiry->last_known_age > milliseconds(0));
  }
  if (const auto* remove = std::get_if<state::DeregisterInstance>(&operation); remove && !remove->lease)
    check_lost({remove->service, remove->id}, true, applied, machine.registry());
  if (const auto* set = std::get_if<state::SetMaintenance>(&operation))
    check_lost({set->service, set->id}, set->maintenance, applied, machine.registry());
  for (const registry::Change& change : applied.events.instances)
    lost_[change.service] = machine.registry().lost(change.service);
  compare(machine);
  if (!applied.events.empty()) check_routing(machine.registry());
  revision_ = machine.revision();
}

void HealthChecker::mark_acknowledged(const InstanceKey& key, Instant sent) {
  Instant& last = mark_sent_[key];
  last = std::max(last, sent);
}

bool HealthChecker::is_at_rest() const {
  return std::none_of(instances_.begin(), instances_.end(), [this](const auto& row) {
    return awaits_mark(row.second) || (awaits_removal(row.second) && !is_spared(row.first.first));
  });
}

void HealthChecker::registered(const state::RegisterInstance& wish, const state::Applied& applied,
                               const state::Machine& machine) {
  if (is_catalog_service(wish.service)) return;
  const InstanceKey key(wish.service, wish.instance.id);
  const Instance before = instances_.contains(key) ? instances_.at(key) : Instance();
  update_registration(wish, machine.time());
  compare(machine);
  if (!instances_.contains(key)) return fail(key, "is gone right after its registration");
  const bool is_identical =
      has_routing_ && !before.id.empty() && visible_fields(before) == visible_fields(instances_.at(key));
  if (is_identical) verdict_.count(Figure::kIdentical);
  if (is_identical != applied.events.empty() || is_identical != (machine.revision() == revision_))
    fail(key, is_identical ? "is changed by an identical registration"
                           : "is registered without an event or a revision");
}

/// An instance without a lease keeps its address in every world.
void HealthChecker::update_registration(const state::RegisterInstance& wish, ClusterTime now) {
  const bool had_passed = has_passed_before(wish);
  if (had_passed && wish.registered_at && wish.instance.health == Health::kCritical)
    verdict_.count(Figure::kReturned);
  Instance next = wish.instance;
  next.marked = next.health_changed = now;
  const auto [row, is_new] = instances_.try_emplace({wish.service, next.id});
  const Instance& before = row->second;
  if (!is_new && before.lease == next.lease) {
    if (!next.lease && next.check == before.check) {
      next.health = before.health;
      next.marked = before.marked;
    }
    if (next.health == before.health && before.check.remove_after > milliseconds(0)) {
      next.health_changed = before.health_changed;
      next.removed = before.removed && next.check.remove_after == before.check.remove_after;
    }
  }
  next.has_passed = !has_routing_ || had_passed || next.health != Health::kCritical;
  row->second = std::move(next);
  lost_after_passing_.erase(row->first);
}

bool HealthChecker::has_passed_before(const state::RegisterInstance& wish) const {
  const InstanceKey key(wish.service, wish.instance.id);
  const auto row = instances_.find(key);
  if (row == instances_.end()) return wish.registered_at && lost_after_passing_.contains(key);
  return row->second.has_passed && (wish.registered_at || wish.instance.lease == row->second.lease);
}

void HealthChecker::marked(const state::MarkInstance& mark, const state::Reply& reply, ClusterTime now) {
  if (!reply && reply.error().code == Errc::kNotEnabled) return;
  const InstanceKey key(mark.service, mark.id);
  const auto row = instances_.find(key);
  const bool may = row != instances_.end() && (!mark.lease || mark.lease == row->second.lease);
  if (may != reply.has_value())
    return fail(key, may ? "cannot be marked: " + reply.error().message : "is marked by another's process");
  if (!reply) {
    if (row != instances_.end()) verdict_.count(Figure::kMarkRefused);
    return;
  }
  Instance& instance = row->second;
  instance.marked = now;
  if (std::exchange(instance.health, mark.health) != mark.health) instance.health_changed = now;
  if (mark.health == Health::kCritical) return;
  instance.has_passed = true;
  if (std::exchange(instance.removed, false)) verdict_.count(Figure::kListedAgain);
}

/// There are far fewer instances than one command may change.
void HealthChecker::expired(const state::Applied& applied, ClusterTime now, bool drops_lost) {
  for (const registry::Change& change : applied.events.instances) {
    if (is_catalog_service(change.service)) continue;
    const InstanceKey key(change.service, change.instance.id);
    const auto row = instances_.find(key);
    // A last known instance was dropped.
    if (change.removed && drops_lost && (row == instances_.end() || row->second.removed)) continue;
    change.removed ? removed(key, instances_[key], now) : made_critical(key, instances_[key], now);
  }
  for (const auto& [key, instance] : instances_) {
    if (mark_is_overdue(instance, now)) fail(key, "is not critical although its mark is overdue");
    if (!removal_is_due(instance, now)) continue;
    if (!is_spared(key.first)) fail(key, "stays although it was critical for too long");
    verdict_.count(Figure::kSpared);
  }
}

void HealthChecker::made_critical(const InstanceKey& key, Instance& instance, ClusterTime now) {
  if (!mark_is_overdue(instance, now)) fail(key, "is critical before its TTL is over");
  const auto sent = mark_sent_.find(key);
  if (sent != mark_sent_.end() && schedule_.now() < sent->second + at_least(instance.check.interval))
    fail(key, "is critical before its TTL is over by the world's clock");
  instance.health = Health::kCritical;
  instance.health_changed = now;
  verdict_.count(Figure::kUnmarked);
}

void HealthChecker::removed(const InstanceKey& key, Instance& instance, ClusterTime now) {
  if (!removal_is_due(instance, now)) fail(key, "is removed before its time");
  if (is_spared(key.first)) fail(key, "is removed while its service has too few healthy instances");
  instance.removed = true;
  verdict_.count(Figure::kUnlisted);
}

void HealthChecker::compare(const state::Machine& machine) {
  const registry::RegistryTable::Table& table = machine.registry().all();
  std::erase_if(instances_, [&](const auto& row) {
    const bool is_lost =
        row.second.lease && !machine.leases().is_live(row.second.lease) && !table.contains(row.first);
    if (is_lost && row.second.has_passed) lost_after_passing_.insert(row.first);
    return is_lost;
  });
  for (auto& [key, instance] : instances_) {
    const auto found = table.find(key);
    if (found == table.end()) return fail(key, "is gone without a reason");
    if (found->second.health != instance.health) fail(key, "has another health than it was given");
    if (found->second.removed != instance.removed)
      fail(key, instance.removed ? "is listed" : "is not listed");
    if (found->second.has_passed != instance.has_passed)
      fail(key, instance.has_passed ? "does not count as having passed" : "counts as having passed");
    instance.maintenance = found->second.maintenance;
    instance.note = found->second.note;
  }
}

void HealthChecker::check_routing(const registry::RegistryTable& table) {
  for (const auto& [key, instance] : instances_) {
    const Instance* const stored = table.find(key.first, key.second);
    if (instance.removed || stored == nullptr) continue;
    bool is_routable = !instance.maintenance;
    if (is_routable && instance.health == Health::kCritical) {
      const bool has_healthy = count(key.first).healthy > 0;
      is_routable = !has_healthy && instance.has_passed && !instance.strict_health;
      if (!has_healthy) verdict_.count(is_routable ? Figure::kFailedOpen : Figure::kFailedClosed);
    }
    if (table.health(key.first).is_in_use(*stored) != is_routable)
      fail(key, is_routable ? "receives no traffic" : "receives traffic that it cannot serve");
  }
}

/// After an operator's command for the instance. `is_withdrawn`: the command is meant to stop its traffic.
void HealthChecker::check_lost(const InstanceKey& key, bool is_withdrawn, const state::Applied& applied,
                               const registry::RegistryTable& table) {
  // Any other error means that the command did not run, for example because its session had ended.
  const auto failed_with = [&applied](Errc code) { return applied.reply.error().code == code; };
  if (!applied.reply && !failed_with(Errc::kServiceNotFound) && !failed_with(Errc::kInstanceNotFound)) return;
  const std::vector<std::string> lost = table.lost(key.first);
  const auto before = std::exchange(lost_.try_emplace(key.first, lost).first->second, lost);
  if (!has_routing_) return;
  if (is_withdrawn && std::ranges::count(lost, key.second) > 0)
    fail(key, "is still a last known instance after an operator withdrew it");
  if (lost != before && applied.events.empty())
    fail(key, "changes the last known instances without an event");
}

HealthChecker::Counts HealthChecker::count(const std::string& service) const {
  Counts counts;
  for (const auto& [key, instance] : instances_) {
    if (key.first != service || instance.removed) continue;
    ++counts.listed;
    if (instance.health == Health::kCritical) ++counts.critical;
    if (!instance.maintenance) ++counts.in_rotation;
    if (!instance.maintenance && instance.health != Health::kCritical) ++counts.healthy;
  }
  return counts;
}

bool HealthChecker::is_spared(const std::string& service) const {
  const Counts counts = count(service);
  if (has_routing_) return counts.healthy == 0;
  return counts.critical > counts.listed - counts.critical || (counts.in_rotation > 0 && counts.healthy == 0);
}

void HealthChecker::fail(const InstanceKey& key, const std::string& what) {
  verdict_.fail(Invariant::kHealth, "instance " + key.first + "/" + key.second + " " + what);
}

}  // namespace holdfast::sim
