#pragma once

#include <string_view>

namespace holdfast::sim {

/// What is promised whatever happens, and checked after every step, with every committed entry, whenever a
/// client hears something, and when the world is at rest.
enum class Invariant {
  kElectionSafety,      ///< one leader a term
  kLogMatching,         ///< index and term decide an entry and what is before it
  kLeaderCompleteness,  ///< who leads has what is committed, and nobody overwrites that
  kStateMachineSafety,  ///< the same entry at an index, and the same state after it, on every member
  kMonotone,            ///< term, commit, applied and revision never go back
  kDurability,          ///< committed is durable on a quorum; a restart finds what belongs together
  kMutualExclusion,     ///< no more holders than the mode allows, by the log and by what holders believe
  kTokenOrder,          ///< tokens increase, and each is one grant's
  kQueueOrder,          ///< grants in the order of asking
  kAllOrNone,           ///< a claim on several locks holds all or none
  kLockDelay,           ///< a lost holder's place stays empty for its delay
  kMinimumHold,         ///< a place stays taken for exactly the minimum hold time
  kNoDeadlock,          ///< a nested request does not wait for its own outer hold
  kLeaseLowerBound,     ///< no lease ends before its last acknowledged renewal and its TTL
  kDeadLease,           ///< nothing is given to a lease that has ended, nor is it kept alive
  kExactlyOnce,         ///< a (session, sequence) runs once
  kHonestOutcome,       ///< acknowledged is done, refused is not
  kConditionalWrite,    ///< a write under a condition takes effect only if that holds
  kLinearizableRead,    ///< a read sees all that was known before it began
  kWatch,               ///< every change once, in order, without a gap
  kVersions,       ///< what was not compacted can be read as it was, and each change says what it replaced
  kTransactions,   ///< all steps of a branch or none, chosen before the first; answered alike each time
  kBoundedMemory,  ///< what grows has a bound
  kDiskSpace,      ///< who is short of space stores nothing that can wait
  kProgress,       ///< a healed world goes on
  kConvergence,    ///< and comes to rest, alike everywhere
  kNoOrphan,       ///< nothing is left that nobody wants
  kKeptHistory,    ///< history stays for as long as the options say
  kOperatorsWord,  ///< what an operator said of an instance holds when its owner registers it again
  kHealth,         ///< instances are critical and removed when marks and times say so, and no sooner
  kCatalog,        ///< the catalog follows its rules for checks and unlisting, and the registry mirrors it
  kSessions,       ///< a session ends with its lease or its checks, and then releases or deletes its keys
  kRestored,       ///< a cluster that begins with a backup repeats no number of the old one
  kRights,         ///< nothing is done or shown without the right, and nothing refused with it
  kFreshness,      ///< a member is at least as current as it reports, and only a lagging member is behind
  kWallTime,       ///< a wrong clock leaves no trace in the replicated wall time
  kOneCluster,     ///< the members of automatic membership never form a second cluster
  kMembership,     ///< automatic membership adds, removes and sets aside only what its rules allow
  kRequestOrder,   ///< a late or repeated request does not undo a newer request of its lease
  kNoFalseLoss,    ///< a client reports the loss of a lock only after a fault that can cause it
  kRules,          ///< no write violates a rule that precedes the write in the log
  kAssertion,      ///< the code itself found that it was wrong: no promise of this list
};

/// As a table shows it: "election safety".
std::string_view name_of(Invariant invariant);

}  // namespace holdfast::sim
