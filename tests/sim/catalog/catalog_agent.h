#pragma once

#include <cstdint>
#include <string>

#include "registry/catalog/edits.h"
#include "tests/sim/catalog/catalog_client.h"

namespace holdfast::sim {

/// Registers services and checks on one node, reports TTL checks, and reports probe results in place of the
/// members. It also acts as an operator, and registers an instance of the same service outside the catalog.
class CatalogAgent final : public CatalogClient {
 public:
  CatalogAgent(Surroundings surroundings, Random random, std::uint64_t number);

 private:
  void act() override;
  void register_service();
  void register_check();
  void report_ttl();
  void report_probes();
  void deregister();
  void operate();
  void register_outside_catalog();
  void edit(catalog::Edit change) { run(state::ChangeCatalog{std::move(change)}); }

  catalog::Node draw_node();
  std::string draw_service_id();
  std::string draw_service_name();
  std::string draw_check_id();
  catalog::Check draw_check(std::string id, std::string service_id);
  catalog::Health draw_status();

  const std::uint64_t number_;
  const std::string node_;
  bool is_unreachable_ = false;  // the node's probes get no response
};

}  // namespace holdfast::sim
