#include "rpc/methods/services.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <utility>

#include "base/endpoint.h"
#include "base/instance_choice.h"
#include "base/letter_case.h"
#include "rpc/auth/gate.h"
#include "rpc/wire_size.h"
#include "schema/instance.h"

namespace holdfast::rpc {

namespace {

// In a list of services, without the name. The counts by health are left out, so that a list without pages
// has the same capacity as in earlier releases. Such a list still fits in limits::kMaxAnswerFrameBytes.
constexpr std::size_t kServiceBytes = 16;
constexpr std::size_t kMaintenanceBytes = 24;

InstanceCounts instance_counts(const registry::ServiceIndex::Service& service) {
  const HealthCount& health = service.health;
  return {.instances = health.all(),
          .passing = service.passing_in_rotation,
          .warning = service.warning_in_rotation,
          .critical = health.in_rotation() - service.passing_in_rotation - service.warning_in_rotation,
          .maintenance = health.all() - health.in_rotation()};
}

/// `wanted` is in lower case. Adds the number of examined instances to `examined`.
bool is_found(const registry::RegistryTable& table, const std::string& service, const std::string& wanted,
              std::size_t& examined) {
  const auto has_text = [&wanted](const std::string& text) {
    const std::string lower = lower_case(text);
    return memmem(lower.data(), lower.size(), wanted.data(), wanted.size()) != nullptr;  // in linear time
  };
  return wanted.empty() || has_text(service) ||
         std::ranges::any_of(table.resolve(service, {}), [&](const registry::Instance* instance) {
           ++examined;
           return has_text(Endpoint{instance->address, instance->port}.to_string()) ||
                  std::ranges::any_of(instance->tags, has_text);
         });
}

std::vector<registry::NamedCheck> named_checks(const catalog::CatalogTable& table, const std::string& service,
                                               const std::string& id) {
  std::vector<registry::NamedCheck> checks;
  if (!table.service_of(service, id)) return checks;
  const catalog::Key key = catalog::service_key(id);
  for (const catalog::Key& owner : {key, catalog::Key(key.first, "")}) {
    for (const auto& check : table.checks_of(owner)) {
      if (check->kind != catalog::Check::Kind::kMaintenance)
        checks.push_back({check->id, check->name, check->status, check->output, check->service_id.empty()});
    }
  }
  return checks;
}

}  // namespace

std::size_t Write<state::RegisterInstance>::content_bytes() const {
  return request.service.size() + instance_text_bytes(request.instance);
}

void Write<state::RegisterInstance>::audit(AuditRecord& record) const {
  record.details().text("instance", request.instance.id);
  record.lease(request.instance.lease);
}

Result<ServiceList> ListServices::read(const node::Node& node, const Gate& gate, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const state::Machine& machine = node.machine();
  const auto& services = machine.registry().summaries();
  const auth::NameRanges readable = gate.readable(user, Right::Kind::kServices);
  ServiceList list{{}, machine.revision()};
  const std::string wanted = lower_case(search);
  std::size_t examined = 0;
  for (auto next = services.lower_bound(pager->start().name);
       (next = readable.seek(services, next)) != services.end(); ++next) {
    const bool has_time = !page || examined < limits::kMaxListPageItems;
    const bool matches = has_time && is_found(machine.registry(), next->first, wanted, examined);
    if (!has_time || !pager->take(matches ? kServiceBytes + wire_bytes(next->first) : 0)) {
      pager->stop_at({.name = next->first});
      break;
    }
    if (matches) list.services.emplace_back(next->first, instance_counts(next->second));
  }
  return pager->finish(std::move(list), "the services");
}

bool has_check_daemon(const node::Node& node, const std::string& service) {
  const lock::Lock* const lock = node.machine().locks().find(check_daemon_lock(service));
  return lock != nullptr && !lock->holders.empty();
}

std::vector<registry::Maintenance> maintenances_of(const state::Machine& machine, const std::string& service,
                                                   const registry::Instance& instance) {
  using Source = registry::Maintenance::Source;
  std::vector<registry::Maintenance> found;
  if (!instance.maintenance) return found;
  const auto& flags = machine.registry().marks().flags();
  if (const auto flag = flags.find(registry::InstanceKey(service, instance.id)); flag != flags.end())
    found.push_back({Source::kOperator, flag->second.reason});
  if (machine.catalog().service_of(service, instance.id)) {
    const catalog::Key key = catalog::service_key(instance.id);
    const std::string of_node = catalog::maintenance_check_id("");
    for (const auto& [source, id] :
         {std::pair(Source::kConsulService, catalog::maintenance_check_id(key.second)),
          std::pair(Source::kConsulNode, of_node + ":" + key.second),
          std::pair(Source::kConsulNode, of_node)}) {
      const auto check = machine.catalog().check({key.first, id});
      if (check && check->kind == catalog::Check::Kind::kMaintenance) found.push_back({source, check->notes});
    }
  }
  if (found.empty()) found.push_back({Source::kRegistration});
  return found;
}

std::vector<registry::Instance> member_instances(const node::Node& node) {
  std::vector<registry::Instance> instances;
  for (const auto& [id, member] : node.machine().members()) {
    const Result<Endpoint> endpoint = parse_endpoint(node.client_endpoint(id));
    if (!endpoint) continue;
    registry::Instance& instance = instances.emplace_back();
    instance.id = member.name;
    instance.address = endpoint->host;
    instance.port = endpoint->port;
    if (id == node.id() || node.reaches(id)) continue;
    instance.health = registry::Health::kCritical;
    instance.note = "The member that served this request cannot reach this member";
  }
  return instances;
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
    auto maintenances = maintenances_of(machine, service, instance);
    std::size_t bytes = wire_bytes(instance);
    for (const registry::Maintenance& one : maintenances) bytes += kMaintenanceBytes + wire_bytes(one.reason);
    if (!pager->take(matches ? bytes : 0)) {
      pager->stop_at({.name = instance.id});
      break;
    }
    if (!matches) continue;
    registry::Instance& listed = list.instances.emplace_back(instance);
    listed.unchecked = !has_daemon && needs_check_daemon(instance);
    listed.maintenances = std::move(maintenances);
    if (!filter.id.empty()) listed.checks = named_checks(machine.catalog(), service, instance.id);
  }
  sort_nearest_first(list.instances, filter.near);
  return pager->finish(std::move(list), "the service's instances");
}

void ListInstances::add_uses(Uses& uses) const {
  if (services.empty() || any_case) return uses.login();
  for (const std::string& service : services) uses.names(How::kRead, What::kServices, service);
}

void ListInstances::audit(AuditRecord& record) const {
  // A DNS query lists the empty name first.
  if (any_case && services.size() > 1) record.resource("service:" + services[1]);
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
  if (any_case && std::ranges::count(services, kMembersService) > 0) {
    auto members = std::make_shared<std::vector<std::shared_ptr<const registry::Instance>>>();
    for (registry::Instance& member : member_instances(node))
      members->push_back(std::make_shared<const registry::Instance>(std::move(member)));
    // A user's own service of this name is not mixed with the members.
    if (!members->empty() && table.spellings(kMembersService).empty())
      listed.services.emplace_back(kMembersService, std::move(members));
  }
  listed.is_in_catalog = [&node](const std::string& service, const registry::Instance& instance) {
    return node.machine().catalog().service_of(service, instance.id) != nullptr;
  };
  return listed;
}

void ListInstances::filter(const node::Node& /*node*/, const Gate& gate, UserId user,
                           ListedInstances& listed) {
  const auth::NameRanges names = gate.readable(user, Right::Kind::kServices);
  std::erase_if(listed.services, [&](const auto& one) { return !names.contains(one.first); });
}

}  // namespace holdfast::rpc
