#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "registry/instance.h"
#include "state/command.h"
#include "state/machine.h"
#include "tests/sim/last_known_checker.h"
#include "tests/sim/schedule.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Computes from the committed commands which health each instance has, whether it is listed, and whether it
/// receives traffic. From the machine it takes only the time, the feature level, the maintenance flags, the
/// notes, and which leases have ended. The CatalogChecker covers the services of the catalog.
class HealthChecker {
 public:
  HealthChecker(const Schedule& schedule, Verdict& verdict) : schedule_(schedule), verdict_(verdict) {}

  /// The state of a backup.
  void begin_with(const state::Machine& machine);
  /// With every committed command, after it was applied.
  void check(const state::Command& command, const state::Applied& applied, const state::Machine& machine);
  /// A client was told that a mark which it sent at that moment counts.
  void mark_acknowledged(const registry::InstanceKey& key, Instant sent);
  /// Time alone would change nothing any more.
  bool is_at_rest() const;

 private:
  /// The listed instances of one service.
  struct Counts {
    int listed = 0;
    int critical = 0;
    int in_rotation = 0;
    int healthy = 0;  ///< in rotation, and passing or warning
  };

  void registered(const state::RegisterInstance& wish, const state::Applied& applied,
                  const state::Machine& machine);
  void update_registration(const state::RegisterInstance& wish, ClusterTime now);
  bool has_passed_before(const state::RegisterInstance& wish) const;
  void marked(const state::MarkInstance& mark, const state::Reply& reply, ClusterTime now);
  void expired(const state::Applied& applied, ClusterTime now, bool drops_lost);
  void made_critical(const registry::InstanceKey& key, registry::Instance& instance, ClusterTime now);
  void removed(const registry::InstanceKey& key, registry::Instance& instance, ClusterTime now);
  void compare(const state::Machine& machine);
  void check_routing(const registry::RegistryTable& table);
  void check_lost(const registry::InstanceKey& key, bool is_withdrawn, const state::Applied& applied,
                  const registry::RegistryTable& table);
  Counts count(const std::string& service) const;
  bool is_spared(const std::string& service) const;
  void fail(const registry::InstanceKey& key, const std::string& what);

  const Schedule& schedule_;
  Verdict& verdict_;
  LastKnownChecker last_known_{verdict_};
  registry::RegistryTable::Table instances_;
  std::set<registry::InstanceKey> lost_after_passing_;  // had passed when their leases ended
  Revision revision_;                                   // before the command that is being checked
  bool has_routing_ = false;                            // the cluster is at level::kRouting
  std::map<registry::InstanceKey, Instant> mark_sent_;  // the last one that was acknowledged
  /// By service: the last known instances after the latest command that could change them.
  std::map<std::string, std::vector<std::string>> lost_;
};

}  // namespace holdfast::sim
