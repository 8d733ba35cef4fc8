#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "registry/instance.h"
#include "state/command.h"
#include "state/machine.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Checks when a last known instance is dropped. It follows the events that watchers receive, so it also
/// notices a change of the last known instances that no event announces.
class LastKnownChecker {
 public:
  explicit LastKnownChecker(Verdict& verdict) : verdict_(verdict) {}

  /// The state of a backup.
  void begin_with(const state::Machine& machine);
  /// With every committed command, after it was applied.
  void check(const state::Command& command, const state::Applied& applied, const state::Machine& machine);

 private:
  using Addresses = std::map<registry::InstanceKey, std::uint64_t>;

  void registered(const state::RegisterInstance& request, const std::set<registry::InstanceKey>& last_known);
  void fail(const registry::InstanceKey& key, const std::string& what);

  Verdict& verdict_;
  // The state before the command that is being checked.
  Addresses registered_, departed_;
  std::set<registry::InstanceKey> last_known_;
};

}  // namespace holdfast::sim
