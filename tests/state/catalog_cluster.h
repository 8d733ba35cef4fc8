#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {

/// A machine at the catalog's feature level, with shortcuts for the operations of Consul's API.
struct CatalogCluster : ClusterOfOne {
  CatalogCluster() { apply(RaiseFeatureLevel{level::kCatalog}); }

  /// The node "nX" of a client at 10.0.0.X.
  static catalog::Node agent(const std::string& name = "n1") {
    return {.name = name, .address = "10.0.0." + name.substr(1), .has_agent = true};
  }
  /// A passing check with the ID "service:SERVICE_ID", and a TTL or interval of 10 seconds.
  static catalog::Check check_for(const std::string& service_id,
                                  catalog::Check::Kind kind = catalog::Check::Kind::kTtl) {
    return {.id = "service:" + service_id,
            .name = "check",
            .service_id = service_id,
            .kind = kind,
            .status = catalog::Health::kPassing,
            .interval = std::chrono::seconds(10)};
  }
  /// An instance of the service "web" on port 80.
  static catalog::Register web(const std::string& id, std::vector<catalog::Check> checks = {},
                               const std::string& node = "n1") {
    return {agent(node), {{.id = id, .name = "web", .port = 80}}, std::move(checks)};
  }

  Applied edit(catalog::Edit change) { return apply(ChangeCatalog{std::move(change)}); }
  /// The same for an edit that must be valid and must succeed.
  Applied commit(catalog::Edit change) {
    REQUIRE(validate(Operation(ChangeCatalog{change})));
    Applied applied = edit(std::move(change));
    INFO((applied.reply ? "" : applied.reply.error().message));
    REQUIRE(applied.reply);
    return applied;
  }
  /// Advances the time and handles the deadlines that have passed.
  Applied pass(milliseconds time) {
    now += time;
    return apply(ExpireChecks{});
  }
  LeaseId open_session(catalog::Session session = {}) {
    if (session.node.empty()) session.node = "n1";
    const std::string address = agent(session.node).address;
    const Applied applied = apply(CreateSession{std::move(session), std::chrono::seconds(20), address});
    REQUIRE(applied.reply);
    return std::get<LeaseGranted>(*applied.reply).lease;
  }
  KeysEdited edit_keys(std::vector<KeyEdit> edits) {
    const Applied applied = apply(EditKeys{std::move(edits)});
    REQUIRE(applied.reply);
    return std::get<KeysEdited>(*applied.reply);
  }

  const catalog::CatalogTable& table() const { return machine.catalog(); }
  /// The registry's instance of the service "web".
  const registry::Instance& mirror(const std::string& id) const {
    const registry::Instance* const instance = machine.registry().find("web", id);
    REQUIRE(instance != nullptr);
    return *instance;
  }
  /// Writes a checkpoint, and checks that a machine that loads it has the same state.
  void check_checkpoint() {
    take_checkpoint(machine, disk, 100, [] {});
    Machine loaded;
    disk.load_into(loaded);
    check_equal(loaded, machine);
  }

  CheckpointDisk disk;
};

}  // namespace holdfast::state
