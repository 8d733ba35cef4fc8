#include "tests/sim/revocation_checker.h"

#include <string>
#include <variant>

namespace holdfast::sim {

namespace {

std::set<LeaseId> leases_in_use(const state::Machine& machine) {
  std::set<LeaseId> leases;
  for (const auto& [key, row] : machine.config().all())
    leases.insert({row.now.lease(), row.now.extras().holder});
  for (const auto& [key, instance] : machine.registry().all()) {
    leases.insert(instance.lease);
    for (const registry::Share& share : instance.shares) leases.insert(share.lease);
  }
  for (const auto& [name, lock] : machine.locks().all()) {
    for (const auto& [token, holder] : lock.holders) leases.insert(holder.lease);
    for (const auto& [ticket, waiter] : lock.queue.waiters()) leases.insert(waiter.lease);
  }
  for (const auto& [lease, session] : machine.tables().sessions.all()) leases.insert(lease);
  return leases;
}

}  // namespace

void RevocationChecker::before(const state::Command& command, const state::Machine& machine) {
  const auto* const revoke = std::get_if<state::RevokeLeases>(&command.operation);
  if (revoke == nullptr) return;
  empty_ = in_use_ = logins_ = {};
  const std::set<LeaseId> used = leases_in_use(machine);
  for (const LeaseId id : revoke->leases) {
    if (!machine.leases().is_live(id)) continue;
    const bool is_login = machine.leases().find(id)->owner == lease::kOfLogin;
    (is_login ? logins_ : used.contains(id) ? in_use_ : empty_).insert(id);
  }
}

std::set<LeaseId> RevocationChecker::after(const state::Command& command, const state::Applied& applied,
                                           const state::Machine& machine) {
  const auto* const revoke = std::get_if<state::RevokeLeases>(&command.operation);
  if (revoke == nullptr || !applied.fresh || !applied.reply) return {};
  for (const LeaseId id : in_use_) {
    if (!machine.leases().is_live(id)) {
      verdict_.fail(Invariant::kLeaseLowerBound,
                    "a bulk revocation ends lease " + std::to_string(id.value()) + ", which is in use");
    }
    if (revoke->force) verdict_.count(Figure::kLeaseStopped);
  }
  for (const LeaseId id : logins_) {
    if (!machine.leases().is_live(id) || machine.leases().find(id)->is_unlocked)
      verdict_.fail(Invariant::kLeaseLowerBound, "a bulk revocation ends a login");
  }
  for (const LeaseId id : empty_) {
    if (machine.leases().is_live(id))
      verdict_.fail(Invariant::kHonestOutcome, "a bulk revocation leaves an empty lease");
    verdict_.count(Figure::kLeaseRevoked);
  }
  if (std::get<state::Deleted>(*applied.reply).count != empty_.size())
    verdict_.fail(Invariant::kHonestOutcome, "a bulk revocation reports a wrong number of leases");
  std::set<LeaseId> stopped = empty_;
  if (revoke->force) stopped.insert(in_use_.begin(), in_use_.end());
  return stopped;
}

}  // namespace holdfast::sim
