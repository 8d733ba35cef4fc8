#include "state/operations/revoke_leases.h"

#include <set>
#include <utility>

#include "base/seeded_bug.h"
#include "state/operations/unlock.h"

namespace holdfast::state {

namespace {

/// Marks the holders as an unlock does, so that the client cannot free its locks early by revoking the lease.
void stop_lease(Tables& tables, LeaseId lease) {
  tables.leases.stop_renewals(lease);
  const lock::LockTable::Claims* const claims = tables.locks.attached_to(lease);
  if (claims == nullptr || HOLDFAST_SEEDED_BUG(forced_revoke_unlocks_nothing)) return;
  for (const auto& [name, claim] : *claims) {
    if (!claim.holds || !tables.locks.find_holder(name, Token(claim.number))->eviction.by.empty()) continue;
    const lock::Unlock unlock{
        name, Token(claim.number), false, {operator_label(tables, ""), "its lease was revoked by force"}};
    const Result<void> done = tables.locks.unlock(unlock, tables.moment(), tables.lock_changes);
    INVARIANT(done, "a lease lists a token that holds nothing");
  }
}

}  // namespace

bool is_empty_lease(const Tables& tables, LeaseId lease) {
  return tables.config.attached_to(lease) == nullptr && tables.config.held_by(lease) == nullptr &&
         tables.registry.attached_to(lease) == nullptr && tables.locks.attached_to(lease) == nullptr &&
         !tables.sessions.all().contains(lease);
}

Reply OperationTraits<RevokeLeases>::apply(const RevokeLeases& revoke, Tables& tables) {
  std::set<LeaseId> empty;
  for (const LeaseId lease : revoke.leases) {
    if (!tables.leases.is_live(lease) || tables.leases.find(lease)->owner == lease::kOfLogin) continue;
    if (is_empty_lease(tables, lease) || HOLDFAST_SEEDED_BUG(bulk_revoke_takes_a_lease_in_use)) {
      empty.insert(lease);
    } else if (revoke.force) {
      stop_lease(tables, lease);
    }
  }
  tables.end_leases({empty.begin(), empty.end()}, timeline::Cause::kLeaseRevoked);
  return Deleted{tables.left_at(), empty.size()};
}

}  // namespace holdfast::state
