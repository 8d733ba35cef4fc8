#pragma once

#include <map>
#include <string>

#include "registry/instance.h"
#include "state/command.h"
#include "state/machine.h"
#include "tests/sim/schedule.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Which health each instance has and whether it is listed, worked out from the committed commands. From the
/// machine it takes only the time, the maintenance flags, and which leases have ended.
class HealthChecker {
 public:
  HealthChecker(const Schedule& schedule, Verdict& verdict) : schedule_(schedule), verdict_(verdict) {}

  /// The state of a backup.
  void begin_with(const state::Machine& machine) { instances_ = machine.registry().all(); }
  /// With every committed command, after it was applied.
  void check(const state::Command& command, const state::Applied& applied, const state::Machine& machine);
  /// A client was told that a mark which it sent at that moment counts.
  void mark_acknowledged(const registry::InstanceKey& key, Instant sent);
  /// Time alone would change nothing any more.
  bool is_at_rest() const;

 private:
  void registered(const state::RegisterInstance& wish, ClusterTime now);
  void marked(const state::MarkInstance& mark, const state::Reply& reply, ClusterTime now);
  void expired(const state::Applied& applied, ClusterTime now);
  void made_critical(const registry::InstanceKey& key, registry::Instance& instance, ClusterTime now);
  void removed(const registry::InstanceKey& key, registry::Instance& instance, ClusterTime now);
  void compare(const state::Machine& machine);
  bool is_spared(const std::string& service) const;
  void fail(const registry::InstanceKey& key, const std::string& what);

  const Schedule& schedule_;
  Verdict& verdict_;
  registry::RegistryTable::Table instances_;
  std::map<registry::InstanceKey, Instant> mark_sent_;  // the last one that was acknowledged
};

}  // namespace holdfast::sim
