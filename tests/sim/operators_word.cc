#include "tests/sim/operators_word.h"

#include <variant>

namespace holdfast::sim {

void OperatorsWord::check(const state::Command& command, const state::Applied& applied, std::uint16_t level) {
  if (!applied.fresh || !applied.reply || level < state::level::kThirdRelease) return;
  if (const auto* set = std::get_if<state::SetMaintenance>(&command.operation)) {
    const registry::InstanceKey key(set->service, set->id);
    if (set->maintenance) {
      in_maintenance_.insert(key);
    } else {
      in_maintenance_.erase(key);
    }
  }
  if (const auto* remove = std::get_if<state::DeregisterInstance>(&command.operation);
      remove && !remove->lease) {
    const registry::InstanceKey key(remove->service, remove->id);
    in_maintenance_.erase(key);
    if (!applied.events.empty()) deregistered_[key] = std::get<state::Done>(*applied.reply).revision;
  }
  if (const auto* wish = std::get_if<state::RegisterInstance>(&command.operation)) registered(*wish, applied);
}

void OperatorsWord::registered(const state::RegisterInstance& wish, const state::Applied& applied) {
  const registry::InstanceKey key(wish.service, wish.instance.id);
  for (const registry::Change& change : applied.events.instances) {
    // A registration can also change instances of the catalog.
    if (change.is_of_catalog) continue;
    if (in_maintenance_.contains(key) && !change.removed && !change.instance.maintenance)
      verdict_.fail(Invariant::kOperatorsWord, "an instance in maintenance is back in rotation");
  }
  const auto deregistered = deregistered_.find(key);
  if (wish.registered_at && deregistered != deregistered_.end() && deregistered->second > wish.registered_at)
    verdict_.fail(Invariant::kOperatorsWord, "an instance that was deregistered has come back by itself");
}

}  // namespace holdfast::sim
