#include "tests/sim/last_known_checker.h"

#include <algorithm>
#include <variant>

#include "registry/address_index.h"
#include "state/feature_level.h"

namespace holdfast::sim {

namespace {

std::set<registry::InstanceKey> last_known_instances(const registry::RegistryTable& table) {
  std::set<registry::InstanceKey> found;
  for (const auto& [key, departure] : table.marks().departures()) {
    if (std::ranges::count(table.lost(key.first), key.second) > 0) found.insert(key);
  }
  return found;
}

bool has_event_for(const state::Applied& applied, const std::string& service) {
  return std::ranges::any_of(applied.events.instances, [&service](const registry::Change& change) {
    return change.service == service;
  });
}

}  // namespace

void LastKnownChecker::begin_with(const state::Machine& machine) {
  registered_.clear();
  departed_.clear();
  for (const auto& [key, instance] : machine.registry().all()) registered_[key] = address_hash(instance);
  for (const auto& [key, departure] : machine.registry().marks().departures())
    departed_[key] = departure.address;
  last_known_ = last_known_instances(machine.registry());
}

void LastKnownChecker::check(const state::Command& command, const state::Applied& applied,
                             const state::Machine& machine) {
  // Below this level, the maintenance flag of a lost instance changes without an event.
  if (machine.feature_level() < state::level::kRouting) return begin_with(machine);
  const auto* const request = std::get_if<state::RegisterInstance>(&command.operation);
  const auto* const expiry = std::get_if<state::ExpireChecks>(&command.operation);
  const bool changes_registry = !applied.events.instances.empty();
  if (request == nullptr && expiry == nullptr && !changes_registry) return;

  const auto& departures = machine.registry().marks().departures();
  const auto last_known = last_known_instances(machine.registry());
  const bool has_rule = machine.feature_level() >= state::level::kAddressReuse;
  const milliseconds max_age = expiry != nullptr && applied.reply ? expiry->last_known_age : milliseconds(0);
  for (const registry::InstanceKey& key : last_known_) {
    const registry::Departure& departure = departures.at(key);
    const bool is_old = max_age > milliseconds(0) && machine.time() - departure.time >= max_age;
    if (is_old && last_known.contains(key)) fail(key, "stays beyond its maximum age");
    if (!last_known.contains(key) && !has_event_for(applied, key.first))
      fail(key, "is dropped without an event");
    if (departure.is_dropped && !has_rule) fail(key, "is dropped below the feature level");
    if (departure.is_dropped && expiry != nullptr && !is_old) fail(key, "is dropped before its maximum age");
  }
  if (request != nullptr && has_rule && has_event_for(applied, request->service))
    registered(*request, last_known);
  begin_with(machine);
}

void LastKnownChecker::registered(const state::RegisterInstance& request,
                                  const std::set<registry::InstanceKey>& last_known) {
  const std::uint64_t address = address_hash(request.instance);
  const auto is_sharing = [&](const auto& row) {
    return row.first.first == request.service && row.second == address;
  };
  const bool has_shared =
      std::ranges::any_of(registered_, is_sharing) || std::ranges::any_of(departed_, is_sharing);
  for (const registry::InstanceKey& key : last_known_) {
    if (key.first == request.service) continue;
    const bool is_taken = address != 0 && departed_.at(key) == address && !has_shared;
    if (is_taken) verdict_.count(Figure::kLastKnownTaken);
    if (is_taken == last_known.contains(key))
      fail(key, is_taken ? "stays although another service has its address" : "is dropped without a reason");
  }
}

void LastKnownChecker::fail(const registry::InstanceKey& key, const std::string& what) {
  verdict_.fail(Invariant::kHealth, "last known instance " + key.first + "/" + key.second + " " + what);
}

}  // namespace holdfast::sim
