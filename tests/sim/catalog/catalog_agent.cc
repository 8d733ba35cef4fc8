#include "tests/sim/catalog/catalog_agent.h"

#include <utility>
#include <vector>

#include "tests/sim/catalog/names.h"

namespace holdfast::sim {

namespace {

constexpr const char* kSharedAddress = "10.2.0.1";  // instances of all nodes can take it from each other
constexpr const char* kMovingCheckId = "extra";     // belongs to the node or to any of its services

}  // namespace

CatalogAgent::CatalogAgent(Surroundings surroundings, Random random, std::uint64_t number)
    : CatalogClient(surroundings, random), number_(number), node_(catalog_node_name(number)) {}

void CatalogAgent::act() {
  if (machine().catalog().services_on(node_).empty()) return register_service();
  const std::uint64_t dice = random().below(100);
  if (dice < 12) return register_service();
  if (dice < 17) return register_check();
  if (dice < 37) return report_ttl();
  if (dice < 82) return report_probes();
  if (dice < 86) return deregister();
  if (dice < 91)
    return edit(
        catalog::Maintain{draw_node(), random().chance(70) ? draw_service_id() : "", random().chance(35)});
  if (dice < 95) return operate();
  register_outside_catalog();
}

void CatalogAgent::register_service() {
  const std::string id = draw_service_id();
  catalog::Register registration{.node = draw_node(), .replaces_checks = random().chance(25)};
  const catalog::Shared<catalog::Service> present = machine().catalog().service({node_, id});
  if (present && random().chance(40)) {
    registration.service.push_back(*present);
    for (const auto& check : machine().catalog().checks_of({node_, id})) {
      if (check->kind != catalog::Check::Kind::kMaintenance) registration.checks.push_back(*check);
    }
    return edit(std::move(registration));
  }
  // Nodes share an address and port only under different IDs, because the checker does not model merging.
  const bool is_shared = random().chance(30);
  const std::uint64_t port = is_shared ? 80 + number_ + (id == "a" ? 0 : 1) : random().between(80, 81);
  registration.service.push_back({.id = id,
                                  .name = draw_service_name(),
                                  .address = is_shared ? kSharedAddress : "",
                                  .port = static_cast<std::uint16_t>(port)});
  if (random().chance(92)) registration.checks.push_back(draw_check("service:" + id, id));
  if (random().chance(12)) registration.checks.push_back(draw_check(kMovingCheckId, id));
  edit(std::move(registration));
}

void CatalogAgent::register_check() {
  catalog::Register registration{.node = draw_node()};
  registration.checks.push_back(draw_check(kMovingCheckId, random().chance(50) ? draw_service_id() : ""));
  edit(std::move(registration));
}

void CatalogAgent::report_ttl() {
  std::string id = draw_check_id();
  for (const auto& [key, check] : machine().catalog().rows().checks.all()) {
    if (key.first == node_ && check->kind == catalog::Check::Kind::kTtl && random().chance(70))
      id = key.second;
  }
  edit(catalog::ReportTtl{{node_, id}, draw_status(), random().chance(20) ? "slow" : ""});
}

void CatalogAgent::report_probes() {
  if (random().chance(15)) is_unreachable_ = !is_unreachable_;
  catalog::ReportProbes report;
  for (const auto& [key, check] : machine().catalog().rows().checks.all()) {
    if (key.first != node_ || random().chance(check->is_probe() ? 20 : 90)) continue;
    catalog::ProbeResult& result = report.results.emplace_back();
    result.check = key;
    result.modified = random().chance(5) ? check->revisions.created : check->revisions.modified;
    if (is_unreachable_) {
      result.output = "connection refused";
      result.unlist_after = milliseconds(random().between(20, 300));
    } else {
      result.status = draw_status();
    }
  }
  edit(std::move(report));
}

void CatalogAgent::deregister() {
  if (random().chance(15)) return edit(catalog::Deregister{node_});
  if (random().chance(40)) return edit(catalog::Deregister{node_, draw_service_id()});
  edit(catalog::Deregister{node_, "", draw_check_id()});
}

void CatalogAgent::operate() {
  const std::string name = draw_service_name();
  const std::string id = catalog::instance_id({node_, draw_service_id()});
  if (random().chance(25)) return run(state::DeregisterInstance{name, id, {}});
  run(state::SetMaintenance{name, id, random().chance(40)});
}

void CatalogAgent::register_outside_catalog() {
  const std::string name = draw_service_name();
  registry::Instance instance;
  instance.id = "outside";
  if (random().chance(55)) return run(state::DeregisterInstance{name, instance.id, {}});
  instance.address = random().chance(50) ? kSharedAddress : "10.3.0.1";
  instance.port = 80;
  instance.health = draw_status();
  instance.lease = own_lease();
  const bool is_without_lease = !instance.lease;
  run(state::RegisterInstance{name, std::move(instance), {}, is_without_lease});
}

/// A direct registration can change the node's address, and with it the address of its services.
catalog::Node CatalogAgent::draw_node() {
  if (random().chance(92))
    return {.name = node_, .address = catalog_node_address(number_), .has_agent = true};
  return {.name = node_,
          .address = random().chance(50) ? kSharedAddress : catalog_node_address(number_),
          .is_permanent = true};
}

std::string CatalogAgent::draw_service_id() { return random().chance(70) ? "a" : "b"; }

std::string CatalogAgent::draw_service_name() {
  return std::string(kCatalogServicePrefix) + (random().chance(85) ? "web" : "api");
}

std::string CatalogAgent::draw_check_id() {
  return random().chance(40) ? kMovingCheckId : "service:" + draw_service_id();
}

catalog::Check CatalogAgent::draw_check(std::string id, std::string service_id) {
  using enum catalog::Check::Kind;
  catalog::Check check{.id = std::move(id), .service_id = std::move(service_id), .kind = kHttp};
  if (random().chance(35)) check.kind = random().chance(85) ? kTtl : kManual;
  if (random().chance(60)) check.status = draw_status();
  if (check.kind != kManual) check.interval = milliseconds(random().between(100, 1200));
  if (check.kind == kHttp)
    check.probe.target = random().chance(80) ? "http://localhost/" : "http://localhost/up";
  if (random().chance(25)) check.deregister_after = milliseconds(random().between(50, 400));
  return check;
}

catalog::Health CatalogAgent::draw_status() {
  return random().chance(70) ? catalog::Health::kPassing
                             : static_cast<catalog::Health>(random().between(1, 2));
}

}  // namespace holdfast::sim
