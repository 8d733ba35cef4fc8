#include "tests/sim/health_checker.h"

#include <algorithm>
#include <utility>
#include <variant>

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

}  // namespace

void HealthChecker::check(const state::Command& command, const state::Applied& applied,
                          const state::Machine& machine) {
  const state::Operation& operation = command.operation;
  if (!applied.fresh) return;
  if (const auto* mark = std::get_if<state::MarkInstance>(&operation))
    marked(*mark, applied.reply, machine.time());
  if (applied.reply) {
    if (const auto* wish = std::get_if<state::RegisterInstance>(&operation))
      registered(*wish, machine.time());
    if (const auto* wish = std::get_if<state::DeregisterInstance>(&operation))
      instances_.erase({wish->service, wish->id});
    if (std::holds_alternative<state::ExpireChecks>(operation)) expired(applied, machine.time());
  }
  compare(machine);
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

/// An instance without a lease keeps its address in every world.
void HealthChecker::registered(const state::RegisterInstance& wish, ClusterTime now) {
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
  row->second = std::move(next);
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
  if (mark.health != Health::kCritical && std::exchange(instance.removed, false))
    verdict_.count(Figure::kListedAgain);
}

/// There are far fewer instances than one command may change.
void HealthChecker::expired(const state::Applied& applied, ClusterTime now) {
  for (const state::Event& event : applied.events) {
    const auto& change = std::get<registry::Change>(event);
    const InstanceKey key(change.service, change.instance.id);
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
  if (is_spared(key.first)) fail(key, "is removed while most of its service is critical");
  instance.removed = true;
  verdict_.count(Figure::kUnlisted);
}

void HealthChecker::compare(const state::Machine& machine) {
  const registry::RegistryTable::Table& table = machine.registry().all();
  std::erase_if(instances_, [&](const auto& row) {
    return row.second.lease && !machine.leases().is_live(row.second.lease) && !table.contains(row.first);
  });
  for (auto& [key, instance] : instances_) {
    const auto found = table.find(key);
    if (found == table.end()) return fail(key, "is gone without a reason");
    if (found->second.health != instance.health) fail(key, "has another health than it was given");
    if (found->second.removed != instance.removed)
      fail(key, instance.removed ? "is listed" : "is not listed");
    instance.maintenance = found->second.maintenance;
  }
}

bool HealthChecker::is_spared(const std::string& service) const {
  int listed = 0;
  int critical = 0;
  bool has_any_in_rotation = false;
  bool has_any_to_call = false;
  for (const auto& [key, instance] : instances_) {
    if (key.first != service || instance.removed) continue;
    ++listed;
    critical += instance.health == Health::kCritical ? 1 : 0;
    has_any_in_rotation |= !instance.maintenance;
    has_any_to_call |= !instance.maintenance && instance.health != Health::kCritical;
  }
  return critical > listed - critical || (has_any_in_rotation && !has_any_to_call);
}

void HealthChecker::fail(const InstanceKey& key, const std::string& what) {
  verdict_.fail(Invariant::kHealth, "instance " + key.first + "/" + key.second + " " + what);
}

}  // namespace holdfast::sim
