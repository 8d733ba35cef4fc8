#include "state/tables.h"

#include <algorithm>

#include "base/limits.h"
#include "base/seeded_bug.h"
#include "base/text.h"
#include "state/held_keys.h"
#include "state/removal_room.h"

namespace holdfast::state {

namespace {

/// As people see it everywhere else.
std::string text_of(LeaseId lease) { return hex(lease.value(), 16); }

std::size_t end_instances(Tables& tables, LeaseId lease, std::size_t most) {
  if (tables.registry.attached_to(lease) == nullptr) return 0;
  const lease::Lease* const row = tables.leases.find(lease);
  const milliseconds ttl = row != nullptr ? row->ttl : milliseconds(0);
  if (tables.feature_level >= level::kReasons) tables.ended_ttls[lease] = ttl;
  return tables.registry.end_lease(lease, most, tables.registry_moment(), tables.registry_changes, ttl);
}

/// Removes at most `most` things, and takes them off that number.
void detach(Tables& tables, LeaseId lease, std::size_t& most) {
  most -= tables.sessions.end_lease(lease, most);
  most -= tables.config.end_lease(lease, most, tables.config_moment(), tables.config_changes);
  most -= end_instances(tables, lease, most);
  most -= tables.locks.end_lease(lease, most, tables.moment(), tables.lock_changes);
}

/// All that is attached to a lease goes at one revision, unless that is more than one command may remove.
void detach_whole(Tables& tables, LeaseId lease, RemovalRoom& room, std::size_t& most) {
  RemovalRoom left = room;
  std::size_t fitting = 0;
  if (const auto* keys = tables.config.attached_to(lease)) {
    for (auto key = keys->begin(); key != keys->end() && left.take(*key); ++key) ++fitting;
    if (fitting < keys->size() && !room.is_untouched()) return;  // the next command has more room
  }
  if (HOLDFAST_SEEDED_BUG(lease_ends_key_by_key)) fitting = std::min<std::size_t>(fitting, 1);
  room = left;
  most -= tables.sessions.end_lease(lease, most);
  tables.config.end_lease(lease, fitting, tables.config_moment(), tables.config_changes);
  most -= end_instances(tables, lease, most);
  most -= tables.locks.end_lease(lease, most, tables.moment(), tables.lock_changes);
}

bool has_attachments(const Tables& tables, LeaseId lease) {
  return tables.sessions.all().contains(lease) || tables.config.attached_to(lease) ||
         tables.registry.attached_to(lease) || tables.locks.attached_to(lease) ||
         tables.catalog.session(lease);
}

}  // namespace

Revision Tables::left_at() const {
  return config_changes.empty() && registry_changes.empty() && lock_changes.empty() && catalog_changes.empty()
             ? revision
             : at();
}

void Tables::record(timeline::Event event, milliseconds ttl) {
  if (feature_level < level::kTimeline) return;
  if (const auth::User* const user = auth.find(author)) event.user = user->name;
  event.time = wall_time;
  event.recorded = time;
  event.revision = left_at();
  const bool has_reasons = feature_level >= level::kReasons;
  if (has_reasons && timeline::group_of(event.type) == timeline::Group::kServices)
    event.healthy = registry.health(event.subject).healthy();
  timeline.add(std::move(event), has_reasons, ttl);
}

Revision Tables::first_readable() const {
  if (feature_level < level::kSecondRelease) return revision;
  const Revision first = history_began_empty ? first_watchable.previous() : first_watchable;
  return std::min(revision, std::max(first, first_with_values.previous()));
}

LeaseId Tables::new_lease_id() const {
  for (std::uint64_t attempt = 0;; ++attempt) {
    const LeaseId id = epochs.lease_granted_at(applied, attempt);
    if (id && !leases.find(id)) return id;
  }
}

void Tables::end_leases(const std::vector<LeaseId>& ending, timeline::Cause cause) {
  deletion_cause = cause;
  // All are marked before anything is removed, so that a lock does not pass from one of them to another.
  for (const LeaseId lease : ending) leases.end(lease);
  const bool whole = feature_level >= level::kSecondRelease;
  std::size_t most = whole ? limits::kRemovedAtOnce : limits::kLeaseEndBatch;
  RemovalRoom room;
  const auto detach_from = [&](LeaseId lease) {
    whole ? detach_whole(*this, lease, room, most) : detach(*this, lease, most);
  };
  for (const LeaseId lease : ending) {
    if (!leases.find(lease)) continue;
    auth.end_lease(lease);
    if (!HOLDFAST_SEEDED_BUG(lease_ends_without_its_attachments)) detach_from(lease);
    if (!has_attachments(*this, lease)) leases.remove(lease);
  }
  if (!catalog.rows().sessions.all().empty()) {
    // Last, so that a key that was deleted with its lease is not also released in the same revision.
    end_catalog_sessions(*this, ending);
    for (const LeaseId lease : ending) {
      if (leases.find(lease) && !has_attachments(*this, lease)) leases.remove(lease);
    }
  }
  deletion_cause = timeline::Cause::kRequest;
}

void Tables::settle_catalog() {
  std::set<LeaseId> invalid;
  for (const catalog::Change& change : catalog_changes) {
    if (leases.is_live(change.ended_session)) invalid.insert(change.ended_session);
  }
  if (!invalid.empty()) end_leases({invalid.begin(), invalid.end()}, timeline::Cause::kSessionInvalidated);
  if (!registry_changes.empty()) catalog_editor().follow_registry();
}

Result<void> check_not_in_catalog(const Tables& tables, const std::string& service, const std::string& id) {
  if (!tables.catalog.service_of(service, id)) return {};
  return fail(Errc::kInvalidArgument,
              "instance \"" + id + "\" of service \"" + service +
                  "\" was registered through Consul's API, and its checks determine its "
                  "health; use holdfast maintenance or holdfast deregister");
}

bool is_registered_under(const Tables& tables, LeaseId lease, const std::string& service,
                         const std::string& id) {
  const auto* const instances = tables.registry.attached_to(lease);
  return instances != nullptr && instances->contains(registry::InstanceKey(service, id));
}

std::unexpected<Error> no_lease(LeaseId lease) {
  return fail(Errc::kLeaseNotFound,
              "lease " + text_of(lease) + " has expired, was revoked or never existed; grant a new one");
}

std::unexpected<Error> session_expired(LeaseId session) {
  Error error = no_lease(session).error();
  error.reason = Reason::kSessionExpired;
  return fail(std::move(error));
}

std::unexpected<Error> unlocked_lease() {
  return fail(Errc::kLeaseNotFound,
              "an operator has unlocked this lease, so it cannot be renewed; use a new lease");
}

std::unexpected<Error> outdated_request(LeaseId lease, std::uint64_t sequence) {
  return fail(Errc::kCancelled, "request " + std::to_string(sequence) + " of lease " + text_of(lease) +
                                    " arrived after a request with a higher sequence number");
}

std::unexpected<Error> lease_exists(LeaseId lease) {
  return fail(Errc::kLeaseExists, "lease " + text_of(lease) +
                                      " already exists; choose another ID, or let the cluster assign one");
}

std::unexpected<Error> no_session(LeaseId lease) {
  return fail(Errc::kInvalidArgument, "lease " + text_of(lease) +
                                          " cannot be a session: the client chose its ID, which could be "
                                          "reused; grant a lease without choosing an ID");
}

}  // namespace holdfast::state
