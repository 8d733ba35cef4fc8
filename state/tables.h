#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "auth/auth_table.h"
#include "base/changed_rows.h"
#include "base/end_reason.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "base/tracked_table.h"
#include "config/config_table.h"
#include "config/lock_delays.h"
#include "config/rule_table.h"
#include "lease/lease_table.h"
#include "lock/lock_table.h"
#include "registry/catalog/catalog_editor.h"
#include "registry/registry_table.h"
#include "state/epochs.h"
#include "state/feature_level.h"
#include "state/history_marks.h"
#include "state/quotas.h"
#include "state/recent_maximum.h"
#include "state/sessions.h"
#include "state/timeline/timeline.h"
#include "state/wall_corrections.h"

namespace holdfast::state {

struct MemberAddress {
  std::string name;
  std::string client_endpoint;
  friend bool operator==(const MemberAddress&, const MemberAddress&) = default;
};

/// What operations read and change when they are applied: the replicated tables, the numbers beside them, and
/// what the running command has changed.
struct Tables {
  Tables() = default;
  Tables(const Tables&) = delete;
  Tables& operator=(const Tables&) = delete;

  /// The revision of the running command's changes, should it make any.
  Revision at() const { return revision.next(); }
  /// The revision that the running command leaves behind, going by its changes up to now.
  Revision left_at() const;
  lock::LockTable::Moment moment() const {
    const bool has_modes = feature_level >= level::kLockModes;
    return {at(),
            time,
            is_live,
            author,
            has_modes,
            has_modes ? wall_time : WallTime(0),
            feature_level >= level::kLockNesting,
            reason};
  }
  registry::Moment registry_moment() const {
    const bool is_third = feature_level >= level::kThirdRelease;
    return {at(),
            time,
            is_third,
            is_third ? wall_time : WallTime(0),
            feature_level >= level::kHealth,
            feature_level >= level::kRouting,
            feature_level >= level::kSharedCatalog,
            auth.mode() == auth::Mode::kOff ? UserId() : author,
            feature_level >= level::kTimeline,
            feature_level >= level::kAddressReuse,
            feature_level >= level::kDeadInstances};
  }
  config::Moment config_moment() const {
    const auth::User* const user = author && feature_level >= level::kChangedBy ? auth.find(author) : nullptr;
    return {at(), wall_time, user != nullptr ? std::string_view(user->name) : std::string_view(),
            feature_level >= level::kLargeValues,
            static_cast<std::uint8_t>(feature_level >= level::kReasons ? deletion_cause
                                                                       : timeline::Cause::kUnknown)};
  }
  catalog::CatalogEditor catalog_editor() {
    return {catalog, registry, registry_moment(), catalog_changes, registry_changes};
  }
  /// Ends the sessions that the running command has invalidated, and updates the catalog's indexes.
  void settle_catalog();

  /// Adds an event of the running command to the timeline, with the command's time, revision and author.
  /// `ttl`: see Timeline::add().
  void record(timeline::Event event, milliseconds ttl = {});
  /// `given` must outlive the running command.
  void set_reason(const EndReason& given) { reason = given.empty() ? nullptr : &given; }

  /// The lowest revision as of which the configuration can be read.
  Revision first_readable() const;

  /// An id that no lease had before.
  LeaseId new_lease_id() const;
  /// Ends leases and removes what is attached to them: all at one revision, unless a lease has more than one
  /// command may remove (state/removal_room.h). Below level::kSecondRelease that is limits::kLeaseEndBatch
  /// things. A lease that has more stays, and is dead for every purpose.
  void end_leases(const std::vector<LeaseId>& ending, timeline::Cause cause);

  Index applied;                      ///< the running command's
  UserId author;                      ///< of the running command; zero: nobody who was logged in
  const EndReason* reason = nullptr;  ///< of the running command; null: its client gave none
  timeline::Cause deletion_cause = timeline::Cause::kRequest;  ///< differs only during end_leases()
  ClusterTime time{0};
  WallTime wall_time{0};  ///< of the newest command; only CorrectWallTime sets it back
  WallCorrections wall_corrections;
  Revision revision;
  lease::LeaseTable leases;
  config::ConfigTable config;
  registry::RegistryTable registry;
  catalog::CatalogTable catalog;
  config::LockDelays lock_delays;
  lock::LockTable locks;
  RecentMaximum lock_ttl;  ///< the TTL plus lock delay of lock requests, from level::kLockPause on
  auth::AuthTable auth;
  Sessions sessions;
  TrackedTable<std::string, Quota> quotas;  ///< changed only through state/quotas.h
  config::RuleTable rules;
  timeline::Timeline timeline;

  std::map<MemberId, MemberAddress, std::less<>> members;
  ChangedRows<MemberId, MemberAddress> member_changes;
  std::map<MemberId, std::uint64_t, std::less<>> member_levels;
  ChangedRows<MemberId, std::uint64_t> member_level_changes;
  std::uint16_t feature_level = level::kFirst;

  Epochs epochs;
  HistoryMarks history_marks;
  Revision first_watchable{1};
  /// The highest CompactHistory::first that a client has requested since the tables were loaded. Not stored.
  Revision requested_first;
  /// The history was empty when it began at `first_watchable`, so the revision before that was current. That
  /// revision stays readable, or the next change could not be rolled back. From level::kLockPause on.
  bool history_began_empty = false;
  /// All changes from this revision on are kept with what they replaced. 0: none are.
  Revision first_with_values;
  Revision config_revision;  ///< of the last change of the configuration
  bool is_history_limited = false;
  /// This is the state of a backup, made at that time in Unix seconds, and nothing was applied to it yet.
  std::uint64_t backup_made = 0;

  // What the running command changed: its events. Empty between two commands.
  std::vector<config::Change> config_changes;
  std::vector<registry::Change> registry_changes;
  std::vector<lock::Change> lock_changes;
  std::vector<catalog::Change> catalog_changes;
  std::vector<timeline::Event> lost_key_locks;  ///< without their causes
  std::map<LeaseId, milliseconds> ended_ttls;   ///< of the ended leases that had instances

  const lock::LockTable::IsLive is_live = [this](LeaseId lease) { return leases.is_live(lease); };
};

/// Errors: kInvalidArgument if the instance mirrors a service of the catalog, which alone may change it.
Result<void> check_not_in_catalog(const Tables& tables, const std::string& service, const std::string& id);

/// Whether the lease keeps the instance registered, alone or as one of its workers.
bool is_registered_under(const Tables& tables, LeaseId lease, const std::string& service,
                         const std::string& id);

/// The refusal of what needs a live lease.
std::unexpected<Error> no_lease(LeaseId lease);
/// The same as no_lease(), with Reason::kSessionExpired. This error is never a stored outcome.
std::unexpected<Error> session_expired(LeaseId session);
/// The rejection of a new claim under a lease that cannot be renewed.
std::unexpected<Error> unlocked_lease();
/// The rejection of a request whose sequence number is lease::Order::kOutdated.
std::unexpected<Error> outdated_request(LeaseId lease, std::uint64_t sequence);
/// The refusal of an id that is taken.
std::unexpected<Error> lease_exists(LeaseId lease);
/// The refusal of a lease whose id was chosen.
std::unexpected<Error> no_session(LeaseId lease);

}  // namespace holdfast::state
