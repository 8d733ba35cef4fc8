#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/changed_rows.h"
#include "base/ids.h"
#include "base/memory_meter.h"
#include "base/result.h"
#include "base/time.h"
#include "registry/address_index.h"
#include "registry/instance.h"
#include "registry/operator_marks.h"
#include "registry/service_index.h"

/// Which instances of which services there are. An instance lives as long as its lease, if it has one.
namespace holdfast::registry {

/// One change as a watcher sees it; a removal carries only the id and the revision. Any later change of a
/// lost instance is reported as another removal, because it can change RegistryTable::lost().
struct Change {
  bool removed = false;
  std::string service;
  Instance instance;
  bool kept_out = false;       ///< registered, and in maintenance by an operator's flag
  bool is_of_catalog = false;  ///< it mirrors a change in the catalog
  friend bool operator==(const Change&, const Change&) = default;
};

struct Filter {
  std::vector<std::string> tags;                ///< all of them
  std::map<std::string, std::string> metadata;  ///< all of them
  bool healthy_only = false;                    ///< passing, and not in maintenance
  std::vector<Health> health = {};              ///< one of them; empty: any
  std::string zone = {};                        ///< empty: any
  std::string version = {};                     ///< the same
  bool with_removed = false;
  std::string near = {};  ///< a zone: no condition, but the order of an answer
  std::string id = {};    ///< empty: any
  bool matches(const Instance& instance) const;
};

/// When a change is made.
struct Moment {
  Revision revision;
  ClusterTime time{0};
  /// What an operator says of an instance outlives its registration: from level::kThirdRelease on.
  bool is_lasting = false;
  WallTime wall_time{0};              ///< the same
  bool has_health = false;            ///< from level::kHealth on
  bool has_routing = false;           ///< from level::kRouting on
  bool has_shared_catalog = false;    ///< from level::kSharedCatalog on
  UserId author = {};                 ///< zero if authentication is off
  bool keeps_former = false;          ///< see RegistryTable::take_former()
  bool tracks_addresses = false;      ///< from level::kAddressReuse on
  bool replaces_unreachable = false;  ///< from level::kDeadInstances on
};

/// An instance before a change.
struct Former {
  InstanceKey key;
  bool existed = false;
  std::string address = {};
  std::uint16_t port = 0;
  LeaseId lease = {};
  Health health = Health::kPassing;
  bool maintenance = false;
  bool removed = false;
};

class RegistryTable {
 public:
  using Table = std::map<InstanceKey, Instance, std::less<>>;
  /// Owners: the table, and answers. Successive snapshots share the instances that did not change.
  using Snapshot = std::shared_ptr<const std::vector<std::shared_ptr<const Instance>>>;

  /// Registers, or replaces the instance of that id, also from another lease (a restarted process takes its
  /// place). Tags are sorted, and said once. An operator's maintenance flag stays. So does the health of an
  /// instance without a lease whose address and check stay. Requires: the lease, if it has one, is live.
  /// `is_returning`: the same process registered the instance before, possibly under another lease.
  void put(std::string_view service, Instance instance, const Moment& at, std::vector<Change>& changes,
           bool is_returning = false);
  /// `lease` none: by an operator. That also ends the maintenance, and the owner cannot register it again by
  /// itself (OperatorMarks::is_deregistered_after). From level::kRouting on, an operator can also remove an
  /// instance whose lease has ended.
  /// Errors: kServiceNotFound, kInstanceNotFound; kNotHolder if `lease` is given and is not the instance's: a
  /// process that was replaced does not remove its successor.
  Result<void> remove(std::string_view service, std::string_view id, LeaseId lease, const Moment& at,
                      std::vector<Change>& changes);
  /// An operator takes an instance out of rotation, or puts it back; the latter clears its owner's flag, too.
  /// Errors: kServiceNotFound, kInstanceNotFound, if it was not there in the last week; kLimitExceeded.
  Result<void> set_maintenance(std::string_view service, std::string_view id, bool maintenance,
                               const Moment& at, std::vector<Change>& changes,
                               const std::string& reason = {});
  /// Removes at most `most` instances of the lease, whose process may have been dead for `ttl`.
  /// Returns: how many it removed.
  std::size_t end_lease(LeaseId lease, std::size_t most, const Moment& at, std::vector<Change>& changes,
                        milliseconds ttl = {});
  /// At most `most` instances that were lost at or before `time` stop being last known instances.
  void drop_lost(ClusterTime time, std::size_t most, const Moment& at, std::vector<Change>& changes);

  /// A removed instance is listed again unless `health` is critical. The same health and note make no change.
  /// Errors: as remove().
  Result<void> mark(const InstanceKey& key, Health health, const std::string& note, LeaseId lease,
                    const Moment& at, std::vector<Change>& changes);
  /// Makes instances critical that were not marked in time, then removes those that were critical for too
  /// long: `most` in all.
  void expire_checks(std::size_t most, const Moment& at, std::vector<Change>& changes);
  // For instances that mirror the catalog. Both do nothing if there is no such instance.
  void remove_as_owner(const InstanceKey& key, const Moment& at, std::vector<Change>& changes);
  void set_removed(const InstanceKey& key, bool is_removed, const Moment& at, std::vector<Change>& changes);
  /// The instances before each change since the last call, for the timeline.
  std::vector<Former> take_former() { return std::exchange(former_, {}); }
  bool has_former() const { return !former_.empty(); }
  /// The last revision at which this process saw an instance register, or be listed again.
  Revision last_listed() const { return last_listed_; }
  /// When expire_checks() has something to do.
  std::optional<ClusterTime> next_deadline(bool has_routing = true) const {
    return index_.next_deadline(has_routing);
  }

  /// Both with the removed ones.
  const Table& all() const { return instances_; }
  const Instance* find(std::string_view service, std::string_view id) const;
  /// Instances of the service that match, in order of id; none if the service is unknown.
  std::vector<const Instance*> resolve(std::string_view service, const Filter& filter) const;
  /// The listed instances of the service, in order of id: one copy for all who ask until it changes.
  Snapshot listed(const std::string& service) const;
  /// Of a service without listed instances: the ids of those that went last, with their leases.
  std::vector<std::string> lost(const std::string& service) const;
  /// Every service with its number of listed instances, in order of name.
  const ServiceIndex::Counts& services() const { return index_.counts(); }
  /// Counts nothing if the service is unknown.
  HealthCount health(std::string_view service) const { return index_.health(service); }
  const ServiceIndex::Summaries& summaries() const { return index_.summaries(); }
  std::vector<std::string> spellings(std::string_view service) const { return index_.spellings(service); }
  /// Instances of the lease, in order; null if none, never empty.
  const std::set<InstanceKey>* attached_to(LeaseId lease) const;
  const std::map<LeaseId, std::set<InstanceKey>>& by_lease() const { return by_lease_; }
  const OperatorMarks& marks() const { return marks_; }
  /// The estimated memory of the instances and the marks.
  std::size_t memory_bytes() const { return meter_.total() + marks_.memory_bytes(); }
  const MemoryMeter& meter() const { return meter_; }
  MemoryMeter& meter() { return meter_; }

  // The checkpoint: see base/changed_rows.h.
  void load(std::string service, Instance instance);
  ChangedRows<InstanceKey, Instance>& changes() { return changes_; }
  OperatorMarks& marks() { return marks_; }
  std::size_t pending() const { return changes_.pending() + marks_.pending(); }

 private:
  /// Errors: kServiceNotFound, kInstanceNotFound.
  Result<Table::iterator> registered(std::string_view service, std::string_view id);
  /// As that; also kNotHolder, if `lease` is given and is not the instance's.
  Result<Table::iterator> registered(std::string_view service, std::string_view id, LeaseId lease);
  /// Whether the instance is absent because its lease ended. Always false below level::kRouting.
  bool is_lost(const InstanceKey& key, const Moment& at) const;
  bool inherits_passing(const InstanceKey& key, const Instance& next, bool is_returning,
                        ClusterTime now) const;
  /// Drops the last known instances at the instance's address, unless its service has shared that address.
  void take_address(const std::string& service, const Instance& instance, const Moment& at,
                    std::vector<Change>& changes);
  void report_dropped(const std::vector<InstanceKey>& dropped, const Moment& at,
                      std::vector<Change>& changes) const;
  /// kAddressTaken: with its lease, and another service already has its address.
  enum class Ending { kByOwner, kByOperator, kWithLease, kAddressTaken };
  /// Removes the share of `lease` if other workers remain, and otherwise the instance.
  void leave(Table::iterator row, LeaseId lease, Ending ending, const Moment& at,
             std::vector<Change>& changes);
  void erase(Table::iterator instance, Ending ending, const Moment& at, std::vector<Change>& changes);
  /// Every change of a row that stays. It is one for watchers unless only the time of a mark or a worker's
  /// report differs.
  void replace(Table::iterator row, Instance next, const Moment& at, std::vector<Change>& changes);
  void keep_former(const InstanceKey& key, const Instance* instance, const Moment& at);
  void index(const Table::value_type& row);
  void unindex(const Table::value_type& row);
  void detach(const InstanceKey& key, LeaseId lease);
  void invalidate_snapshot(const InstanceKey& key);

  Table instances_;
  ServiceIndex index_;
  AddressIndex addresses_;
  mutable std::map<std::string, Snapshot, std::less<>> snapshots_;
  mutable std::map<InstanceKey, std::shared_ptr<const Instance>> copies_;  // made for snapshots
  std::map<LeaseId, std::set<InstanceKey>> by_lease_;
  ChangedRows<InstanceKey, Instance> changes_;
  OperatorMarks marks_;
  MemoryMeter meter_;  // of the instances, by service
  Revision last_listed_;
  std::vector<Former> former_;
};

}  // namespace holdfast::registry
