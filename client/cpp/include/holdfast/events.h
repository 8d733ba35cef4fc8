#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/types.h"

/// The timeline of instances, locks, keys and members. See docs/operating/runbook.md#events.
namespace holdfast::client {

/// A newer member can return enum values that are not listed here.
struct TimelineEvent {
  /// A group of events with its own retention.
  enum class Kind : std::uint8_t { kService, kLock, kKey, kCluster, kPolicy };

  enum class Type : std::uint8_t {
    kInstanceRegistered,
    kInstancePassing,
    kInstanceWarning,
    kInstanceCritical,
    kMaintenanceStarted,
    kMaintenanceEnded,
    kInstanceUnlisted,
    kInstanceDeregistered,
    kInstanceExpired,
    kLockLost,
    kLockUnlocked,
    kLeaderElected,
    kLeaderResigned,
    kKeyLockLost,
    kClusterLeaderElected,
    kMemberAdded,
    kMemberPromoted,
    kMemberRemoved,
    kClusterRestored,
    kKeyPut,
    kKeyDeleted,
    kLockReleased,
    kMemberUnreachable,
    kMemberReturned,
    kUserChanged,
    kRoleChanged,
    kAuthChanged,
    kQuotaChanged,
    kRuleChanged,
    kMemberStarted,
    kConditionStarted,
    kConditionEnded,
    kHistoryCompacted,
    kSettingsRejected,
    kIssuerChanged,
  };

  enum class Cause : std::uint8_t {
    kUnknown,
    kRequest,
    kOperator,
    kLeaseExpired,
    kLeaseRevoked,
    kSessionInvalidated,
    kCheck,
    kDeadline,
    kCluster,
    kFailed,
    kLostContact,
    kMaxHoldTime,
  };

  /// The changes of keys that one event stands for.
  struct Folded {
    std::uint64_t changes = 0;
    std::uint64_t keys = 0;  ///< all in the folder of the event's key, which ends at its last slash
    std::chrono::sys_time<milliseconds> since = {};  ///< the time of the first change; the epoch if unknown
    bool at_least = false;  ///< the numbers are lower bounds, because later pages can have more changes
  };

  Type type = Type::kInstanceRegistered;
  Cause cause = Cause::kUnknown;
  std::chrono::sys_time<milliseconds> time = {};  ///< by the leader's clock
  std::uint64_t revision = 0;                     ///< the cluster's revision after the event
  std::string user = {};                          ///< empty if no user's request caused the event
  std::string name = {};              ///< such as a service, a lock or a member; empty if `key` is set
  std::string key = {};               ///< set for kKeyPut, kKeyDeleted, kKeyLockLost and kSettingsRejected
  std::string id = {};                ///< the instance's ID, the lock's owner or the session's name
  std::string detail = {};            ///< text for people, which can have several lines
  std::string reason = {};            ///< the cause in words, such as an exit status
  std::optional<Folded> folded = {};  ///< if set, the other fields describe the last of the changes
};

/// Without `kinds`, the events of `service`, `lock` and `prefix` are selected, or all events if none is set.
/// With `kinds`, each of the three narrows its own kind.
struct TimelineOptions {
  std::vector<TimelineEvent::Kind> kinds = {};
  std::string service = {};
  std::string lock = {};    ///< a lock, an election, or the key of a lock of Consul's API
  std::string prefix = {};  ///< a key prefix, which also selects the lost locks of Consul's API
  std::string user = {};    ///< only the events that this user caused
  std::optional<std::chrono::sys_time<milliseconds>> since = {};  ///< inclusive
  std::optional<std::chrono::sys_time<milliseconds>> until = {};  ///< inclusive
  std::string after = {};     ///< the `newest` of an earlier first page, to list only later events
  std::string cursor = {};    ///< the `next` of the previous page, which was read with the same filter
  std::uint32_t limit = 0;    ///< the maximum number of events in the page; 0 lets the member choose
  bool serializable = false;  ///< reads the member's own state, which needs no quorum and may be stale
  /// Lets one event stand for many changes of a key or a folder.
  bool fold = false;
};

struct TimelinePage {
  struct Retention {
    TimelineEvent::Kind kind = TimelineEvent::Kind::kService;
    /// No selected event is missing after this time. The epoch means that none is missing.
    std::chrono::sys_time<milliseconds> since = {};
  };

  std::vector<TimelineEvent> events = {};  ///< newest first; can be empty although `next` is set
  std::vector<Retention> complete = {};    ///< one entry for each selected kind
  std::string newest = {};                 ///< the end of the timeline when the page was read
  std::string next = {};                   ///< the cursor of the older events; empty on the last page
};

}  // namespace holdfast::client
