#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "base/letter_case.h"
#include "tests/catch.h"
#include "tests/state/catalog_cluster.h"
#include "tests/state/random_catalog_operations.h"

namespace holdfast::state {
namespace {

using registry::Health;

/// Counts the states that the random operations reached.
using Coverage = std::map<std::string, int>;

void check_mirror(const Machine& machine, const catalog::Key& key, Coverage& coverage) {
  const catalog::CatalogTable& table = machine.catalog();
  const auto service = table.service(key);
  const registry::Instance* const instance =
      machine.registry().find(service->name, catalog::instance_id(key));
  REQUIRE(instance != nullptr);
  for (const std::string& node : service->other_nodes) {
    REQUIRE_FALSE(table.service({node, key.second}));
    REQUIRE(table.stored_service_key({node, key.second}) == key);
    ++coverage["shared instance"];
  }
  Health worst = Health::kPassing;
  bool is_in_maintenance = machine.registry().marks().flags().contains({service->name, instance->id});
  for (const auto& [check_key, check] : table.rows().checks.all()) {
    if (check_key.first != key.first || (!check->service_id.empty() && check->service_id != key.second))
      continue;
    if (check->kind == catalog::Check::Kind::kMaintenance) {
      is_in_maintenance = true;
    } else {
      worst = std::max(worst, check->status);
    }
  }
  REQUIRE(instance->health == worst);
  REQUIRE(instance->maintenance == is_in_maintenance);
  REQUIRE(instance->address ==
          (service->address.empty() ? table.node(key.first)->address : service->address));
  const bool is_fallback =
      instance->has_passed && machine.registry().health(service->name).routing() != Routing::kHealthy;
  REQUIRE(instance->removed == (service->unlisted_since && !is_fallback));
  if (!service->unlisted_since) return;
  REQUIRE(worst == Health::kCritical);
  ++coverage[is_fallback ? "failing open" : "unlisted"];
}

/// A member that loads a checkpoint derives these flags from the registry.
void check_failing(const Machine& machine) {
  const auto& summaries = machine.registry().summaries();
  for (const auto& [name, failing] : machine.catalog().all_failing()) {
    REQUIRE(failing.has_passing == (summaries.contains(name) && summaries.at(name).passing_in_rotation > 0));
    REQUIRE(failing.fails_open == (machine.registry().health(name).routing() != Routing::kHealthy));
  }
}

void check_sessions(const Machine& machine, Coverage& coverage) {
  const catalog::CatalogTable& table = machine.catalog();
  for (const auto& [id, session] : table.rows().sessions.all()) {
    REQUIRE(machine.leases().is_live(id));
    REQUIRE(table.node(session->node));
    for (const std::string& check_id : session->service_checks) {
      const auto check = table.check(table.stored_check_key({session->node, check_id}));
      REQUIRE((check && check->status != Health::kCritical));
      ++coverage["session with a check"];
    }
  }
  for (const auto& [key, row] : machine.config().all()) {
    const LeaseId holder = row.now.extras().holder;
    if (!holder) continue;
    REQUIRE(table.session(holder));
    REQUIRE(machine.config().held_by(holder)->contains(key));
    ++coverage["held key"];
  }
  if (!machine.tables().lock_delays.rows().all().empty()) ++coverage["lock delay"];
}

/// The revisions of each service's listed instances, of their nodes and of their checks.
std::map<std::string, std::string> fingerprints(const catalog::CatalogTable& table) {
  std::map<std::string, std::string> texts;
  for (const auto& [key, service] : table.rows().services.all()) {
    if (service->unlisted_since) continue;
    std::string& text = texts[lower_case(service->name)];
    const auto add = [&text](const std::string& id, const auto& record) {
      text += id + "@" + std::to_string(record->revisions.modified.value()) + " ";
    };
    add(key.first, table.node(key.first));
    add(key.second, service);
    for (const catalog::Key& owner : {key, catalog::Key(key.first, "")}) {
      for (const auto& check : table.checks_of(owner)) add(check->id, check);
    }
  }
  return texts;
}

/// A blocking query for a service would miss a change that has no event or does not raise the index.
void check_announced(const Machine& machine, const Applied& applied,
                     std::map<std::string, std::string> before, std::map<std::string, std::string> after) {
  for (const auto& [name, text] : before) after.try_emplace(name);
  for (const auto& [name, text] : after) {
    if (before[name] == text) continue;
    INFO("service " << name);
    const catalog::Change expected{catalog::topic_key(catalog::Topic::kService, name)};
    REQUIRE(std::ranges::count(applied.events.topics, expected) > 0);
    const Revision index = machine.registry().spellings(name).empty()
                               ? machine.catalog().index(catalog::Topic::kEmptyServices)
                               : machine.catalog().index(catalog::Topic::kService, name);
    REQUIRE(index == machine.revision());
  }
}

}  // namespace

TEST_CASE("random operations keep the catalog, the registry, the sessions and the indexes consistent") {
  Coverage coverage;
  for (std::uint64_t seed = 1; seed <= 18; ++seed) {
    CatalogCluster cluster;
    if (seed > 4) cluster.apply(RaiseFeatureLevel{seed > 8 ? kSupportedLevel : level::kSharedCatalog});
    const Machine& machine = cluster.machine;
    Random random(seed);
    RandomCatalogOperations operations(random, machine, false);
    std::vector<Operation> earlier;
    for (int step = 1; step <= 1500; ++step) {
      CAPTURE(seed, step);
      cluster.now += step % 400 == 0 ? catalog::kUnlistedLifetime : milliseconds(random.below(40));
      auto before = fingerprints(machine.catalog());
      // Clients repeat their registrations, and an unchanged registration takes its own path.
      const bool repeats = step > 50 && random.chance(30);
      earlier.push_back(repeats ? earlier[earlier.size() - 1 - random.below(50)] : operations.next());
      const Applied applied = cluster.apply(earlier.back());
      check_announced(machine, applied, std::move(before), fingerprints(machine.catalog()));
      for (const auto& [key, service] : machine.catalog().rows().services.all())
        check_mirror(machine, key, coverage);
      for (const auto& [name, node] : machine.catalog().rows().nodes.all())
        REQUIRE((node->is_permanent || !machine.catalog().is_empty_node(name)));
      for (const auto& [topic, index] : machine.catalog().rows().indexes.all())
        REQUIRE(index <= machine.revision());
      check_failing(machine);
      check_sessions(machine, coverage);
      if (step % 25 == 0) cluster.check_checkpoint();
    }
  }
  for (const char* state :
       {"unlisted", "failing open", "shared instance", "session with a check", "held key", "lock delay"}) {
    INFO(state);
    CHECK(coverage[state] > 100);
  }
}

}  // namespace holdfast::state
