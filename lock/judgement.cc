#include "lock/judgement.h"

#include <algorithm>

#include "base/limits.h"
#include "base/seeded_bug.h"

namespace holdfast::lock {

namespace {

bool confirms(const Holder& holder, const ClaimBelief& belief) {
  if (holder.token == belief.token) return true;
  return belief.is_downgrading && holder.mode == Mode::kShared && holder.token > belief.token &&
         !HOLDFAST_SEEDED_BUG(downgrade_looks_like_a_loss);
}

/// Whether the application may still receive this grant.
bool is_deliverable(const LockTable& locks, const Holder& holder, milliseconds ttl, ClusterTime now) {
  // The renewals of a client that receives no responses would keep the lock forever.
  const bool is_overdue = now - holder.since > ttl && !HOLDFAST_SEEDED_BUG(unnoticed_grant_is_renewed);
  // The old cluster may have expired this hold and granted higher tokens.
  const bool is_restored = locks.last_token().value() - holder.token.value() >= limits::kRestoreJump &&
                           !HOLDFAST_SEEDED_BUG(restored_grant_is_delivered);
  return !is_overdue && !is_restored;
}

/// A newer claim does not count, because the renewal of an idle lease can cross its next request.
bool has_claim_up_to(const LockTable& locks, const LockTable::Claims& claims, std::uint64_t attempt) {
  return std::ranges::any_of(claims, [&](const auto& row) {
    const auto& [name, claim] = row;
    return (claim.holds ? locks.find_holder(name, Token(claim.number))->attempt
                        : locks.find(name)->queue.find(claim.number)->attempt) <= attempt;
  });
}

}  // namespace

ClaimVerdict judge_claim(const LockTable& locks, LeaseId lease, const ClaimBelief& belief, milliseconds ttl,
                         ClusterTime now) {
  static const LockTable::Claims kNoClaims;
  const LockTable::Claims* const claims = locks.attached_to(lease);
  if (belief.is_finished) {
    const bool is_revived = claims != nullptr && has_claim_up_to(locks, *claims, belief.attempt) &&
                            !HOLDFAST_SEEDED_BUG(spare_extends_a_revived_claim);
    return {is_revived ? ClaimStatus::kLost : ClaimStatus::kAbsent};
  }
  for (const auto& [name, claim] : claims != nullptr ? *claims : kNoClaims) {
    if (claim.holds) {
      const Holder& holder = *locks.find_holder(name, Token(claim.number));
      if (holder.attempt != belief.attempt) continue;
      const bool holds = belief.token ? confirms(holder, belief) : is_deliverable(locks, holder, ttl, now);
      return holds ? ClaimVerdict{ClaimStatus::kHeld, holder.token} : ClaimVerdict{ClaimStatus::kLost};
    }
    if (locks.find(name)->queue.find(claim.number)->attempt == belief.attempt)
      return {belief.token ? ClaimStatus::kLost : ClaimStatus::kWaiting};
  }
  return {belief.token ? ClaimStatus::kLost : ClaimStatus::kAbsent};
}

}  // namespace holdfast::lock
