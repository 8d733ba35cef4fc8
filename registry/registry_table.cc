#include "registry/registry_table.h"

#include <algorithm>

#include "base/seeded_bug.h"
#include "registry/instance_memory.h"
#include "registry/shares.h"

namespace holdfast::registry {

namespace {

Change removal_of(const InstanceKey& key, Revision revision) {
  Change change{true, key.first, {}};
  change.instance.id = key.second;
  change.instance.mod_revision = revision;
  return change;
}

Change update_of(const InstanceKey& key, Instance instance, bool kept_out = false) {
  // If all workers of an instance expire together, copies of their shares would need quadratic memory.
  instance.shares = std::vector<Share>();
  return {false, key.first, std::move(instance), kept_out};
}

void set_health(Instance& instance, Health health, const std::string& note, const Moment& at) {
  instance.note = note;
  if (instance.health == health) return;
  instance.health = health;
  if (!is_critical(instance)) instance.has_passed = true;
  instance.health_since = at.wall_time;
  if (!HOLDFAST_SEEDED_BUG(removal_counts_from_registration)) instance.health_changed = at.time;
  if (!HOLDFAST_SEEDED_BUG(removed_instance_stays_away)) instance.removed = false;
}

/// `next` is its owner's word on an instance that is there under the same lease.
void carry_over(const Instance& present, Instance& next) {
  next.since = present.since;
  // Who describes a database again knows less of its health than its checker does.
  const bool is_checked_alike = !next.lease && next.check.kind != Check::Kind::kNone &&
                                next.check == present.check && next.address == present.address &&
                                next.port == present.port && next.ports == present.ports;
  if (is_checked_alike) {
    next.health = present.health;
    next.note = present.note;
    next.marked = present.marked;
  }
  if (next.health != present.health) return;
  next.health_since = present.health_since;
  // An instance from before level::kHealth has no such time, and no limit either.
  if (present.check.remove_after > milliseconds(0)) next.health_changed = present.health_changed;
  next.removed = present.removed && next.check.remove_after == present.check.remove_after;
}

/// Whether registering `next` changes nothing that a client can see.
bool is_identical(const Instance& present, Instance next) {
  next.mod_revision = present.mod_revision;
  next.marked = present.marked;
  next.shares = present.shares;
  next.health_changed = present.health_changed;
  return next == present && !HOLDFAST_SEEDED_BUG(identical_registration_is_a_change);
}

}  // namespace

bool Filter::matches(const Instance& instance) const { return is_wanted(*this, instance); }

void RegistryTable::put(std::string_view service, Instance instance, const Moment& at,
                        std::vector<Change>& changes, bool is_returning) {
  std::sort(instance.tags.begin(), instance.tags.end());
  instance.tags.erase(std::unique(instance.tags.begin(), instance.tags.end()), instance.tags.end());
  instance.mod_revision = at.revision;
  instance.since = at.wall_time;
  instance.health_since = at.has_health ? at.wall_time : WallTime(0);
  instance.health_changed = at.has_health ? at.time : ClusterTime(0);
  instance.marked = instance.check.kind == Check::Kind::kTtl ? at.time : ClusterTime(0);
  instance.removed = false;

  const InstanceKey key(service, instance.id);
  const bool kept_out = marks_.appear(key, at.time) && !HOLDFAST_SEEDED_BUG(maintenance_ends_with_the_lease);
  if (kept_out) instance.maintenance = true;
  const auto present = instances_.find(key);
  const bool is_new = present == instances_.end();
  if (!is_new && present->second.lease == instance.lease) carry_over(present->second, instance);
  instance.has_passed =
      !at.has_routing || !is_critical(instance) || inherits_passing(key, instance, is_returning, at.time);
  if (at.has_routing && !is_new && is_identical(present->second, instance)) {
    Instance renewed = present->second;
    renewed.marked = instance.marked;
    renewed.shares = std::move(instance.shares);
    return replace(present, std::move(renewed), at, changes);
  }

  if (at.tracks_addresses) take_address(key.first, instance, at, changes);
  last_listed_ = at.revision;
  keep_former(key, is_new ? nullptr : &present->second, at);
  changes_.touch(key, is_new ? nullptr : &present->second);
  if (!is_new) unindex(*present);
  const auto row = is_new ? instances_.try_emplace(key).first : present;
  row->second = std::move(instance);
  index(*row);
  changes.push_back(row->second.removed ? removal_of(key, at.revision)
                                        : update_of(key, row->second, kept_out));
}

void RegistryTable::take_address(const std::string& service, const Instance& instance, const Moment& at,
                                 std::vector<Change>& changes) {
  const std::uint64_t address = address_hash(instance);
  const bool has_shared = addresses_.contains(address, service) || marks_.has_used(address, service);
  if (has_shared && !HOLDFAST_SEEDED_BUG(shared_address_drops_last_known)) return;
  if (!HOLDFAST_SEEDED_BUG(taken_address_stays_last_known))
    report_dropped(marks_.take_address(address), at, changes);
}

void RegistryTable::drop_lost(ClusterTime time, std::size_t most, const Moment& at,
                              std::vector<Change>& changes) {
  report_dropped(marks_.drop_lost(time, most), at, changes);
}

/// Only a service without listed instances has last known instances.
void RegistryTable::report_dropped(const std::vector<InstanceKey>& dropped, const Moment& at,
                                   std::vector<Change>& changes) const {
  for (const InstanceKey& key : dropped) {
    if (!services().contains(key.first)) changes.push_back(removal_of(key, at.revision));
  }
}

/// Having passed belongs to a process. Without a lease, the address and port identify the process.
bool RegistryTable::inherits_passing(const InstanceKey& key, const Instance& next, bool is_returning,
                                     ClusterTime now) const {
  if (is_returning && HOLDFAST_SEEDED_BUG(passing_ends_with_the_lease)) return false;
  const Instance* const present = find(key.first, key.second);
  if (present == nullptr) return is_returning && marks_.had_passed(key, now);
  const bool is_same_process =
      next.lease ? is_returning || next.lease == present->lease
                 : !present->lease && next.address == present->address && next.port == present->port;
  return is_same_process && present->has_passed;
}

bool RegistryTable::is_lost(const InstanceKey& key, const Moment& at) const {
  return at.has_routing && !instances_.contains(key) && marks_.is_lost(key);
}

Result<void> RegistryTable::remove(std::string_view service, std::string_view id, LeaseId lease,
                                   const Moment& at, std::vector<Change>& changes) {
  const InstanceKey key(service, id);
  const bool by_operator = !lease;
  // A flag of an instance that is away is all there is to remove.
  const bool was_flagged = by_operator && marks_.clear_maintenance(key, at.time);
  if (by_operator && is_lost(key, at)) {
    marks_.deregister_lost(key, at.revision);
    keep_former(key, nullptr, at);
    changes.push_back(removal_of(key, at.revision));
    return {};
  }
  const auto found = registered(service, id, lease);
  if (!found) return was_flagged ? Result<void>() : fail(found.error());
  leave(*found, lease, by_operator ? Ending::kByOperator : Ending::kByOwner, at, changes);
  return {};
}

void RegistryTable::remove_as_owner(const InstanceKey& key, const Moment& at, std::vector<Change>& changes) {
  if (const auto row = instances_.find(key); row != instances_.end())
    erase(row, Ending::kByOwner, at, changes);
}

void RegistryTable::set_removed(const InstanceKey& key, bool is_removed, const Moment& at,
                                std::vector<Change>& changes) {
  const auto row = instances_.find(key);
  if (row == instances_.end() || row->second.removed == is_removed) return;
  Instance next = row->second;
  next.removed = is_removed;
  replace(row, std::move(next), at, changes);
}

Result<void> RegistryTable::set_maintenance(std::string_view service, std::string_view id, bool maintenance,
                                            const Moment& at, std::vector<Change>& changes,
                                            const std::string& reason) {
  const InstanceKey key(service, id);
  const auto found = registered(service, id);
  const bool toggles_lost = is_lost(key, at) && marks_.flags().contains(key) != maintenance;
  const bool was_flagged = !maintenance && marks_.clear_maintenance(key, at.time);
  if (!found && !was_flagged && !is_lost(key, at) && !marks_.was_there(key, at.time))
    return fail(found.error());
  if (maintenance && at.is_lasting) {
    if (auto set = marks_.set_maintenance(key, found.has_value(), at.time, reason); !set) return set;
  }
  if (toggles_lost) changes.push_back(removal_of(key, at.revision));
  if (!found) return {};
  Instance next = (*found)->second;
  next.maintenance = maintenance;
  replace(*found, std::move(next), at, changes);
  return {};
}

Result<void> RegistryTable::mark(const InstanceKey& key, Health health, const std::string& note,
                                 LeaseId lease, const Moment& at, std::vector<Change>& changes) {
  const auto found =
      registered(key.first, key.second, HOLDFAST_SEEDED_BUG(replaced_owner_marks) ? LeaseId() : lease);
  if (!found) return fail(found.error());
  Instance next = (*found)->second;
  const bool renews = next.health != health || !HOLDFAST_SEEDED_BUG(same_mark_does_not_count);
  if (next.check.kind == Check::Kind::kTtl && renews) next.marked = at.time;
  if (has_share(next, lease)) {
    put_share(next, {lease, health, note, health != Health::kCritical});
    const Share& deciding = deciding_share(next);
    set_health(next, deciding.health, deciding.note, at);
  } else {
    set_health(next, health, note, at);
  }
  replace(*found, std::move(next), at, changes);
  return {};
}

void RegistryTable::expire_checks(std::size_t most, const Moment& at, std::vector<Change>& changes) {
  for (; most > 0; --most) {
    const auto unmarked = index_.unmarked(at.time);
    const auto key = unmarked ? unmarked : index_.to_remove(at.time, at.has_routing);
    if (!key) return;
    const auto row = instances_.find(*key);
    INVARIANT(row != instances_.end(), "a deadline outlived its instance");
    Instance next = row->second;
    if (unmarked) {
      set_health(next, Health::kCritical, "not marked in time", at);
    } else {
      next.removed = true;
    }
    replace(row, std::move(next), at, changes);
  }
}

std::size_t RegistryTable::end_lease(LeaseId lease, std::size_t most, const Moment& at,
                                     std::vector<Change>& changes, milliseconds ttl) {
  std::size_t count = 0;
  for (auto keys = by_lease_.find(lease); count < most && keys != by_lease_.end();
       keys = by_lease_.find(lease)) {
    const auto instance = instances_.find(*keys->second.begin());
    INVARIANT(instance != instances_.end(), "a lease lists an instance that does not exist");
    const bool is_taken = at.tracks_addresses &&
                          addresses_.is_taken(instance->first.first, instance->second, at.wall_time - ttl);
    leave(instance, lease, is_taken ? Ending::kAddressTaken : Ending::kWithLease, at, changes);
    ++count;
  }
  return count;
}

const Instance* RegistryTable::find(std::string_view service, std::string_view id) const {
  const auto found = instances_.find(InstanceKey(service, id));
  return found == instances_.end() ? nullptr : &found->second;
}

std::vector<const Instance*> RegistryTable::resolve(std::string_view service, const Filter& filter) const {
  std::vector<const Instance*> found;
  for (auto next = instances_.lower_bound(InstanceKey(service, ""));
       next != instances_.end() && next->first.first == service; ++next) {
    if (filter.matches(next->second)) found.push_back(&next->second);
  }
  return found;
}

RegistryTable::Snapshot RegistryTable::listed(const std::string& service) const {
  if (const auto kept = snapshots_.find(service); kept != snapshots_.end()) return kept->second;
  auto instances = std::make_shared<std::vector<std::shared_ptr<const Instance>>>();
  auto copy = copies_.lower_bound(InstanceKey(service, ""));
  for (const Instance* const instance : resolve(service, {})) {
    copy = copies_.try_emplace(copy, InstanceKey(service, instance->id));
    if (!copy->second) copy->second = std::make_shared<const Instance>(*instance);
    instances->push_back((copy++)->second);
  }
  if (!instances->empty()) snapshots_.emplace(service, instances);
  return instances;
}

std::vector<std::string> RegistryTable::lost(const std::string& service) const {
  return services().contains(service) ? std::vector<std::string>() : marks_.lost_together(service);
}

const std::set<InstanceKey>* RegistryTable::attached_to(LeaseId lease) const {
  const auto found = by_lease_.find(lease);
  return found == by_lease_.end() ? nullptr : &found->second;
}

void RegistryTable::load(std::string service, Instance instance) {
  const auto [row, is_new] = instances_.try_emplace(InstanceKey(std::move(service), instance.id));
  if (!is_new) unindex(*row);
  row->second = std::move(instance);
  index(*row);
}

Result<RegistryTable::Table::iterator> RegistryTable::registered(std::string_view service,
                                                                 std::string_view id) {
  const auto found = instances_.find(InstanceKey(service, id));
  if (found != instances_.end()) return found;
  if (!services().contains(service)) {
    return fail(Errc::kServiceNotFound, "service \"" + std::string(service) + "\" has no instances");
  }
  return fail(Errc::kInstanceNotFound,
              "service \"" + std::string(service) + "\" has no instance \"" + std::string(id) + "\"");
}

Result<RegistryTable::Table::iterator> RegistryTable::registered(std::string_view service,
                                                                 std::string_view id, LeaseId lease) {
  auto found = registered(service, id);
  if (!found || !lease || lease == (*found)->second.lease || has_share((*found)->second, lease)) return found;
  return fail(Errc::kNotHolder, "instance \"" + std::string(id) + "\" of service \"" + std::string(service) +
                                    "\" is now registered under another lease, so it was not changed");
}

void RegistryTable::leave(Table::iterator row, LeaseId lease, Ending ending, const Moment& at,
                          std::vector<Change>& changes) {
  const Instance& present = row->second;
  if (!lease || present.workers < 2) return erase(row, ending, at, changes);
  Instance next = present;
  remove_share(next, lease);
  // An operator's mark or an expired ttl check lasts until the next report, and leaving is not a report.
  if (const Share& before = deciding_share(present);
      before.health == present.health && before.note == present.note) {
    const Share& deciding = deciding_share(next);
    set_health(next, deciding.health, deciding.note, at);
  }
  detach(row->first, lease);
  replace(row, std::move(next), at, changes);
}

void RegistryTable::erase(Table::iterator instance, Ending ending, const Moment& at,
                          std::vector<Change>& changes) {
  keep_former(instance->first, &instance->second, at);
  changes_.touch_erased(instance->first, instance->second);
  unindex(*instance);
  if (at.is_lasting) {
    const bool is_taken = ending == Ending::kAddressTaken;
    const bool is_lost = at.has_health && (ending == Ending::kWithLease || is_taken);
    marks_.disappear(instance->first,
                     {.time = at.time,
                      .deregistered = ending == Ending::kByOperator ? at.revision : Revision(),
                      .cause = is_lost ? Departure::Cause::kLost : Departure::Cause::kDeregistered,
                      .has_passed = instance->second.has_passed,
                      .address = at.tracks_addresses && !is_taken ? address_hash(instance->second) : 0,
                      .is_dropped = is_taken});
  }
  changes.push_back(removal_of(instance->first, at.revision));
  instances_.erase(instance);
}

void RegistryTable::replace(Table::iterator row, Instance next, const Moment& at,
                            std::vector<Change>& changes) {
  const Instance& present = row->second;
  const bool is_news = next.health != present.health || next.note != present.note ||
                       next.maintenance != present.maintenance || next.removed != present.removed ||
                       next.workers != present.workers;
  if (!is_news && next.marked == present.marked && next.shares == present.shares) return;
  changes_.touch(row->first, &present);
  if (present.removed && !next.removed) last_listed_ = at.revision;
  if (is_news) {
    keep_former(row->first, &present, at);
    next.mod_revision = at.revision;
    invalidate_snapshot(row->first);
    changes.push_back(next.removed ? removal_of(row->first, at.revision) : update_of(row->first, next));
  }
  meter_.add(row->first.first, registry::memory_bytes(row->first.first, next));
  meter_.remove(row->first.first, registry::memory_bytes(row->first.first, present));
  index_.remove(row->first.first, present);
  row->second = std::move(next);
  index_.add(row->first.first, row->second);
}

void RegistryTable::keep_former(const InstanceKey& key, const Instance* instance, const Moment& at) {
  if (!at.keeps_former) return;
  if (instance == nullptr) return former_.push_back({key});
  former_.push_back({key, true, instance->address, instance->port, instance->lease, instance->health,
                     instance->maintenance, instance->removed});
}

void RegistryTable::invalidate_snapshot(const InstanceKey& key) {
  snapshots_.erase(key.first);
  copies_.erase(key);
}

void RegistryTable::index(const Table::value_type& row) {
  const auto& [key, instance] = row;
  invalidate_snapshot(key);
  index_.add(key.first, instance);
  addresses_.add(key.first, instance);
  meter_.add(key.first, registry::memory_bytes(key.first, instance));
  for (const LeaseId lease : leases_of(instance)) by_lease_[lease].insert(key);
}

void RegistryTable::unindex(const Table::value_type& row) {
  const auto& [key, instance] = row;
  invalidate_snapshot(key);
  index_.remove(key.first, instance);
  addresses_.remove(key.first, instance);
  meter_.remove(key.first, registry::memory_bytes(key.first, instance));
  for (const LeaseId lease : leases_of(instance)) detach(key, lease);
}

void RegistryTable::detach(const InstanceKey& key, LeaseId lease) {
  const auto keys = by_lease_.find(lease);
  INVARIANT(keys != by_lease_.end(), "an instance outlived the list of its lease");
  keys->second.erase(key);
  if (keys->second.empty()) by_lease_.erase(keys);
}

}  // namespace holdfast::registry
