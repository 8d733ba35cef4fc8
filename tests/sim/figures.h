#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::sim {

/// What happened in a world, counted: a world in which nothing happens keeps every promise.
enum class Figure : std::size_t {
  kCompacted,       ///< a member's log begins further on
  kReadFromLog,     ///< a leader read compacted entries from its disk
  kCheckpoint,      ///< a checkpoint was installed in place of a log
  kRepaired,        ///< it replaced a damaged one
  kReloaded,        ///< it restarted to load an installed one
  kAdded,           ///< a learner, by a committed membership, as those below
  kPromoted,        ///< a learner became a voter
  kRemoved,         ///< whatever it was
  kReplaced,        ///< voters went and came in one step
  kLeaderRemoved,   ///< it committed its own removal
  kRolledBack,      ///< a membership was taken back with its entry
  kHandedOver,      ///< leadership went where it was sent
  kWiped,           ///< a disk was lost
  kEnded,           ///< a process ended because a majority refused it
  kPutBack,         ///< a disk was put back to an older copy
  kDisksExchanged,  ///< most founders had new disks for a while
  kCloned,          ///< a copy of a machine ran in its place for a while
  kLowLeases,       ///< leases that had to end while all disks were low
  kHistoryEnded,    ///< history of the configuration was compacted
  kWatchEnded,      ///< a watcher was told that it lacks some of it
  kLoneCopy,        ///< a member started with data from when it was the only voter
  kLimited,         ///< a leader compacted the history because of its limits
  kRestored,        ///< a cluster began with the state of another one
  kPastRead,        ///< a page of keys as they were
  kTransaction,     ///< with an answer that a client heard
  kAllowed,         ///< a user's call was served
  kDenied,          ///< it was refused for want of a login or a right
  kDeniedAtApply,   ///< a command lost its right on the way through the log
  kWatchDenied,     ///< a watch ended with its right
  kClaimDenied,     ///< a user's queued claim did
  kShared,          ///< a lock was granted beside another who shares it
  kPermits,         ///< a permit beside another
  kSeveralLocks,    ///< a further lock under the same token
  kSuccessor,       ///< a candidate was elected out of turn, as its predecessor's release said
  kDelayed,         ///< a lock delay began after a holder was lost
  kUnlocked,        ///< an operator took a lock away
  kRunRefused,      ///< a waiter left because another had made its run
  kOvertaken,       ///< a nested waiter passed a multi-lock claim
  kNestedReader,    ///< a reader received the token of its outer hold
  kDowngraded,      ///< a writer became a reader
  kMixedPermits,    ///< a permit was requested with a different number than another claim's
  kSecondOwner,     ///< an acquire was rejected because its lease had another owner's claim
  kMinimumHold,     ///< a hold ended before its minimum hold time, and its place stayed taken
  kHoldCleared,     ///< a cancel or an immediate unlock ended a hold before that time
  kUnmarked,        ///< an instance became critical for want of a mark
  kUnlisted,        ///< one was removed, critical for too long
  kSpared,          ///< one stayed beyond its time, because its service had too few healthy instances
  kListedAgain,     ///< a mark brought one back
  kMarkRefused,     ///< of an owner that was replaced
  kFailedOpen,      ///< a critical instance received traffic because no instance was healthy
  kFailedClosed,    ///< a strict instance, or one that had never passed, received none
  kIdentical,       ///< a registration changed nothing
  kReturned,        ///< a process that had passed registered again as critical after it lost its lease
  kLastKnownTaken,  ///< another service registered the address of a last known instance
  kUpgraded,        ///< a cluster that ran at kOldestServedLevel was upgraded
  kMigrated,        ///< a cluster started with the disks or the backup of an older release
  kLeaseRevoked,    ///< a bulk revocation ended an empty lease
  kLeaseStopped,    ///< a forced revocation stopped the renewals of a lease that was in use
  kRunForgotten,    ///< an operator removed the record of a run
  kRunRepeated,     ///< a run was granted again after its record had expired
  kQuotaExceeded,   ///< a quota rejected a writer's command
  kWatchRevoked,    ///< a watch ended because its token was revoked

  // Only in worlds with a catalog.
  kKeyAcquired,          ///< a session acquired a key
  kKeyHeld,              ///< an acquire failed because another session held the key
  kKeyDelayed,           ///< an acquire failed because of a lock delay
  kHolderKept,           ///< a plain put changed a held key
  kHeldKeyReleased,      ///< a session ended, and its key was released
  kHeldKeyDeleted,       ///< a session ended, and its key was deleted
  kSessionInvalidated,   ///< a session ended with its check or its node
  kCheckExpired,         ///< a TTL check became critical without a report
  kStaleProbe,           ///< a probe result was ignored because its check had changed
  kUnlistedCritical,     ///< an instance was unlisted by its own deadline
  kUnlistedUnreachable,  ///< an instance was unlisted because it did not respond
  kLastInstanceKept,     ///< an unreachable instance stayed listed because no other passed
  kRelisted,             ///< an unlisted instance recovered
  kUnlistedFallback,     ///< the registry failed open to an unlisted instance
  kAddressTaken,         ///< an unlisted instance was deleted because its address was reused

  // Only in worlds of the client protocol.
  kLeaseReused,      ///< a lock request used the lease of a released lock
  kGrantInRenewal,   ///< a waiter learned of its grant from a renewal
  kLateRenewal,      ///< a response arrived after the next attempt was due
  kClaimRestarted,   ///< a waiter started again with a new lease
  kHoldRefuted,      ///< a renewal reported a held lock as lost
  kRepeatedRequest,  ///< a request had the sequence number of its lease
  kOutdatedRequest,  ///< a request had a lower sequence number
  kClientsRestored,  ///< a backup was restored while the clients kept running
  kHealthRestored,   ///< a renewal showed that a restore had undone a report
  kOverloads,        ///< the members read no request for over a TTL
  kSpareRefuted,     ///< a renewal found a revived claim on an idle lease
  kRunStarted,       ///< a holder that had waited recorded its run
  kHoldOverdue,      ///< a holder reached its maximum hold time

  // Only in worlds with rules.
  kRuleViolated,      ///< a client reported that a rule rejected its write
  kRuleSatisfied,     ///< a value was written under a rule with a type
  kLeasedKeyDeleted,  ///< a leased or held key was deleted under no-delete
  kReleaseKeptValue,  ///< a release with a violating value kept the old value
  kRulesRestored,     ///< a cluster began with a backup that contains rules
};
constexpr auto kFirstCatalogFigure = static_cast<std::size_t>(Figure::kKeyAcquired);
constexpr auto kFirstClientFigure = static_cast<std::size_t>(Figure::kLeaseReused);
constexpr auto kFirstRuleFigure = static_cast<std::size_t>(Figure::kRuleViolated);
constexpr std::size_t kFigures = 95;

using Figures = std::array<std::uint64_t, kFigures>;

/// As a line of figures shows it: "rolled_back".
constexpr std::string_view name_of(Figure figure) {
  constexpr std::string_view kNames[kFigures] = {"compacted",
                                                 "read_from_log",
                                                 "images",
                                                 "repaired",
                                                 "reloaded",
                                                 "added",
                                                 "promoted",
                                                 "removed",
                                                 "replaced",
                                                 "leader_removed",
                                                 "rolled_back",
                                                 "handed_over",
                                                 "wiped",
                                                 "ended",
                                                 "put_back",
                                                 "disks_exchanged",
                                                 "cloned",
                                                 "low_leases",
                                                 "history_ended",
                                                 "watch_ended",
                                                 "lone_copies",
                                                 "limited",
                                                 "restored",
                                                 "past_reads",
                                                 "transactions",
                                                 "allowed",
                                                 "denied",
                                                 "denied_at_apply",
                                                 "watches_denied",
                                                 "claims_denied",
                                                 "shared",
                                                 "permits",
                                                 "several_locks",
                                                 "successors",
                                                 "delays",
                                                 "unlocked",
                                                 "runs_refused",
                                                 "overtaken",
                                                 "nested_readers",
                                                 "downgrades",
                                                 "mixed_permits",
                                                 "second_owners",
                                                 "minimum_holds",
                                                 "holds_cleared",
                                                 "unmarked",
                                                 "unlisted",
                                                 "spared",
                                                 "listed_again",
                                                 "marks_refused",
                                                 "failed_open",
                                                 "failed_closed",
                                                 "identical",
                                                 "returned",
                                                 "last_known_taken",
                                                 "upgraded",
                                                 "migrated",
                                                 "leases_revoked",
                                                 "leases_stopped",
                                                 "runs_forgotten",
                                                 "runs_repeated",
                                                 "quotas_exceeded",
                                                 "watches_revoked",
                                                 "keys_acquired",
                                                 "keys_held",
                                                 "keys_delayed",
                                                 "holders_kept",
                                                 "held_keys_released",
                                                 "held_keys_deleted",
                                                 "sessions_invalidated",
                                                 "checks_expired",
                                                 "stale_probes",
                                                 "unlisted_critical",
                                                 "unlisted_unreachable",
                                                 "last_instances_kept",
                                                 "relisted",
                                                 "unlisted_fallbacks",
                                                 "addresses_taken",
                                                 "leases_reused",
                                                 "grants_in_renewals",
                                                 "late_renewals",
                                                 "claims_restarted",
                                                 "holds_refuted",
                                                 "repeated_requests",
                                                 "outdated_requests",
                                                 "restores_under_clients",
                                                 "health_restored",
                                                 "overloads",
                                                 "spares_refuted",
                                                 "runs_started",
                                                 "holds_overdue",
                                                 "rules_violated",
                                                 "rules_satisfied",
                                                 "leased_keys_deleted",
                                                 "releases_kept_values",
                                                 "rules_restored"};
  return kNames[static_cast<std::size_t>(figure)];
}

}  // namespace holdfast::sim
