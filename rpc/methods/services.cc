#include "rpc/methods/services.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/instance_choice.h"
#include "rpc/auth/gate.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

// In a list of services, without the name. The counts by health are left out, so that a list without pages
// has the same capacity as in earlier releases. Such a list still fits in limits::kMaxAnswerFrameBytes.
constexpr std::size_t kServiceBytes = 16;

InstanceCounts instance_counts(const registry::ServiceIndex::Service& service) {
  const HealthCount& health = service.health;
  return {.instances = health.all(),
          .passing = service.passing_in_rotation,
          .warning = service.warning_in_rotation,
          .critical = health.in_rotation() - service.passing_in_rotation - service.warning_in_rotation,
          .maintenance = health.all() - health.in_rotation()};
}

}  // namespace

Result<ServiceList> ListServices::read(const node::Node& node, const Gate& gate, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const state::Machine& machine = node.machine();
  const auto& services = machine.registry().summaries();
  const auth::NameRanges readable = gate.readable(user, Right::Kind::kServices);
  ServiceList list{{}, machine.revision()};
  for (auto next = services.lower_bound(pager->start().name);
       (next = readable.seek(services, next)) != services.end(); ++next) {
    if (!pager->take(kServiceBytes + wire_bytes(next->first))) {
      pager->stop_at({.name = next->first});
      break;
    }
    list.services.emplace_back(next->first, instance_counts(next->second));
  }
  return pager->finish(std::move(list), "the services");
}

bool has_check_daemon(const node::Node& node, const std::string& service) {
  const lock::Lock* const lock = node.machine().locks().find(check_daemon_lock(service));
  return lock != nullptr && !lock->holders.empty();
}

Result<InstanceList> ResolveService::read(const node::Node& node) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const state::Machine& machine = node.machine();
  const auto& all = machine.registry().all();
  const HealthCount health = machine.registry().health(service);
  const bool has_daemon = has_check_daemon(node, service);
  InstanceList list{{}, machine.revision(), {}, health.routing()};
  for (auto next = all.lower_bound(registry::InstanceKey(service, std::max(pager->start().name, filter.id)));
       next != all.end() && next->first.first == service; ++next) {
    const registry::Instance& instance = next->second;
    if (!filter.id.empty() && instance.id != filter.id) break;
    const bool matches =
        filter.matches(instance) && (!routable || (!instance.removed && health.is_in_use(instance)));
    if (!pager->take(matches ? wire_bytes(instance) : 0)) {
      pager->stop_at({.name = instance.id});
      break;
    }
    if (matches)
      list.instances.emplace_back(instance).unchecked = !has_daemon && needs_check_daemon(instance);
  }
  sort_nearest_first(list.instances, filter.near);
  return pager->finish(std::move(list), "the service's instances");
}

Result<ListedInstances> ListInstances::read(const node::Node& node) const {
  const state::Machine& machine = node.machine();
  const registry::RegistryTable& table = machine.registry();
  std::set<std::string> names;
  if (services.empty()) {
    for (const auto& [name, count] : table.services()) names.insert(name);
  }
  for (const std::string& service : services) {
    for (std::string& name : table.spellings(service)) {
      if (any_case || name == service) names.insert(std::move(name));
    }
  }
  ListedInstances listed{{}, machine.revision()};
  for (const std::string& name : names) listed.services.emplace_back(name, table.listed(name));
  return listed;
}

void ListInstances::filter(const node::Node& /*node*/, const Gate& gate, UserId user,
                           ListedInstances& listed) {
  const auth::NameRanges names = gate.readable(user, Right::Kind::kServices);
  std::erase_if(listed.services, [&](const auto& one) { return !names.contains(one.first); });
}

}  // namespace holdfast::rpc
