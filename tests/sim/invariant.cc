#include "tests/sim/invariant.h"

namespace holdfast::sim {

std::string_view name_of(Invariant invariant) {
  switch (invariant) {
    case Invariant::kElectionSafety:
      return "election safety";
    case Invariant::kLogMatching:
      return "log matching";
    case Invariant::kLeaderCompleteness:
      return "leader completeness";
    case Invariant::kStateMachineSafety:
      return "state machine safety";
    case Invariant::kMonotone:
      return "monotone";
    case Invariant::kDurability:
      return "durability";
    case Invariant::kMutualExclusion:
      return "mutual exclusion";
    case Invariant::kTokenOrder:
      return "token order";
    case Invariant::kQueueOrder:
      return "queue order";
    case Invariant::kAllOrNone:
      return "all or none";
    case Invariant::kLockDelay:
      return "lock delay";
    case Invariant::kMinimumHold:
      return "minimum hold time";
    case Invariant::kNoDeadlock:
      return "no avoidable deadlock";
    case Invariant::kLeaseLowerBound:
      return "lease lower bound";
    case Invariant::kDeadLease:
      return "no grant to a dead lease";
    case Invariant::kExactlyOnce:
      return "exactly once";
    case Invariant::kHonestOutcome:
      return "honest outcomes";
    case Invariant::kConditionalWrite:
      return "conditional writes";
    case Invariant::kLinearizableRead:
      return "linearizable reads";
    case Invariant::kWatch:
      return "watches";
    case Invariant::kVersions:
      return "versions";
    case Invariant::kTransactions:
      return "transactions";
    case Invariant::kBoundedMemory:
      return "bounded memory";
    case Invariant::kDiskSpace:
      return "disk space";
    case Invariant::kProgress:
      return "progress";
    case Invariant::kConvergence:
      return "convergence";
    case Invariant::kNoOrphan:
      return "no orphans";
    case Invariant::kKeptHistory:
      return "kept history";
    case Invariant::kOperatorsWord:
      return "an operator's word";
    case Invariant::kHealth:
      return "health of instances";
    case Invariant::kCatalog:
      return "catalog";
    case Invariant::kSessions:
      return "sessions";
    case Invariant::kRestored:
      return "restored clusters";
    case Invariant::kRights:
      return "rights";
    case Invariant::kFreshness:
      return "freshness";
    case Invariant::kWallTime:
      return "wall time";
    case Invariant::kOneCluster:
      return "one cluster";
    case Invariant::kMembership:
      return "automatic membership";
    case Invariant::kRequestOrder:
      return "request order";
    case Invariant::kNoFalseLoss:
      return "no false loss";
    case Invariant::kRules:
      return "rules";
    case Invariant::kAssertion:
      break;
  }
  return "assertion";
}

}  // namespace holdfast::sim
