#pragma once

#include <cstdint>

/// The feature levels up to kOldestServedLevel. FROZEN: DO NOT CHANGE THE NUMBERS, OR THE EFFECTS THAT DEPEND
/// ON THEM.
///
/// No client is served below the last of these levels, but a stored log can contain entries of any level, and
/// each entry must keep the effect that was acknowledged. Only the state machine, the storage and the
/// migration may name these levels, which tests/style/check.py enforces.
namespace holdfast::state {

namespace level {
constexpr std::uint16_t kFirst = 1;           ///< where every cluster begins
constexpr std::uint16_t kBoundedDeletes = 2;  ///< config::Delete::most
constexpr std::uint16_t kForgetsMembers = 3;  ///< a membership removes the rows of those it does not name
constexpr std::uint16_t kFollowersRead = 4;   ///< members understand raft::ReadIndexRequest
constexpr std::uint16_t kFirstRelease = kFollowersRead;
constexpr std::uint16_t kSecondRelease = 5;  ///< all that is new in it
constexpr std::uint16_t kThirdRelease = 6;   ///< the same, but for the next
constexpr std::uint16_t kUsers = 7;          ///< users and roles; commands say who asks
constexpr std::uint16_t kLockModes = 8;      ///< modes and terms of locks, elections, unlock, past holders
constexpr std::uint16_t kHealth = 9;         ///< checks and details of instances, instances without a lease
constexpr std::uint16_t kRouting = 10;       ///< strict health, instances that never passed, the removal rule
/// Nested locks, downgrade, minimum hold time, mixed numbers of permits, one owner per lease.
constexpr std::uint16_t kLockNesting = kRouting;
/// Revoking one token, changing one's own password, the rule for empty leases.
constexpr std::uint16_t kTokenRotation = kRouting;
constexpr std::uint16_t kChangedBy = kRouting;  ///< keys record the user who changed them
constexpr std::uint16_t kCatalog = kRouting;    ///< the catalog, sessions, and the extras of keys
constexpr std::uint16_t kClocks = 11;  ///< members compare their clocks, and the wall time can be corrected
constexpr std::uint16_t kSharedInstances = kClocks;  ///< several workers can register one instance
constexpr std::uint16_t kClaimGroups = kClocks;  ///< all members serve locks/enqueue and watches of claims
constexpr std::uint16_t kOverloadReports = kClocks;  ///< members understand raft::OverloadReport
/// The membership records intended voters and the desired size.
constexpr std::uint16_t kManagedMembership = kClocks;
/// Owners of node checks, instances that several hosts register, and grace periods of TTL checks.
constexpr std::uint16_t kSharedCatalog = kClocks;
constexpr std::uint16_t kMaintenanceReasons = kClocks;
constexpr std::uint16_t kTimeline = kClocks;  ///< events of instances, locks and members are recorded
/// Leases have sequence numbers, and renewals are judged against the claims of their leases.
constexpr std::uint16_t kLeaseOrder = 12;
constexpr std::uint16_t kLargeValues = kLeaseOrder;  ///< a checkpoint stores each large value once
constexpr std::uint16_t kRepair = kLeaseOrder;       ///< members understand raft::Repair
constexpr std::uint16_t kQuotas = kLeaseOrder;
constexpr std::uint16_t kRules = kLeaseOrder;
/// Bulk revocation of leases, and forgetting and retention of runs.
constexpr std::uint16_t kCleanup = kLeaseOrder;
constexpr std::uint16_t kRevocations = kLeaseOrder;  ///< explicit revocations of tokens are recorded
/// Last known instances are dropped when another service takes their address, or at a maximum age.
constexpr std::uint16_t kAddressReuse = kLeaseOrder;
/// Reasons, unreachable members, changes of policies and the causes of deletions are recorded. Losses end
/// when a service recovers, and events are dropped by folder.
constexpr std::uint16_t kReasons = kLeaseOrder;
constexpr std::uint16_t kDeferredRuns = 13;  ///< a holder that had to wait starts its run
constexpr std::uint16_t kMaximumHold = kDeferredRuns;
constexpr std::uint16_t kValueRevisions = kDeferredRuns;  ///< a leader can repeat a lost proclamation
constexpr std::uint16_t kDeletedRanges = kDeferredRuns;   ///< a checkpoint merges compacted deletions
constexpr std::uint16_t kMergedRenewals = kDeferredRuns;  ///< followers forward renewals together
constexpr std::uint16_t kLockPause = kDeferredRuns;       ///< a restored cluster withholds grants for a while
/// Starts and conditions of members, and the compactions that clients request, are recorded.
constexpr std::uint16_t kMemberReports = kDeferredRuns;
constexpr std::uint16_t kRejectedSettings = 14;  ///< the settings that clients reject are recorded
/// A silent TTL check counts as unreachable, and an unreachable instance loses its address to a new instance.
constexpr std::uint16_t kDeadInstances = kRejectedSettings;
constexpr std::uint16_t kIssuers = kRejectedSettings;  ///< issuers of JWTs, subjects, and logins with a JWT
}  // namespace level

/// The level in the reply to a grant, which is part of the digest.
constexpr std::uint16_t level_for_leases(std::uint16_t cluster_level) {
  return cluster_level >= level::kLeaseOrder ? cluster_level : 0;
}

}  // namespace holdfast::state
