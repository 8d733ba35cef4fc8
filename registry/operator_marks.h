#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/changed_rows.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "registry/instance.h"

namespace holdfast::registry {

/// An operator's maintenance flag.
struct MaintenanceFlag {
  std::optional<ClusterTime> absent_since;  ///< none: the instance is registered
  std::string reason = {};
  friend bool operator==(const MaintenanceFlag&, const MaintenanceFlag&) = default;
};

/// An instance was there.
struct Departure {
  /// Stored: DO NOT CHANGE THE NUMBERS.
  enum class Cause : std::uint8_t {
    kDeregistered = 0,          ///< below level::kHealth, any cause
    kLost = 1,                  ///< its lease ended
    kLostThenDeregistered = 2,  ///< from level::kRouting on
  };

  ClusterTime time{0};    ///< of the last time that it went
  Revision deregistered;  ///< the last time that an operator removed it; 0: none did
  Cause cause = Cause::kDeregistered;
  bool has_passed = true;  ///< Instance::has_passed, the last time

  // From level::kAddressReuse on.
  std::uint64_t address = 0;  ///< address_hash(); zero once another service has taken the address
  bool is_dropped = false;    ///< lost, but not a last known instance

  friend bool operator==(const Departure&, const Departure&) = default;
};

/// What operators said of instances. It outlives them, so that an owner who registers again by itself does
/// not undo it; without the instance it ends after a week.
class OperatorMarks {
 public:
  using Flags = std::map<InstanceKey, MaintenanceFlag, std::less<>>;
  using Departures = std::map<InstanceKey, Departure, std::less<>>;

  static constexpr ClusterTime kKept = std::chrono::hours(7 * 24);
  static constexpr std::size_t kMaxMaintenanceFlags = 10'000;
  static constexpr std::size_t kMostDepartures = 10'000;  ///< the oldest is forgotten
  /// The leases of instances that are cut off at one moment end within a third of their TTL.
  static constexpr ClusterTime kLostTogether = std::chrono::minutes(1);

  /// Errors: kLimitExceeded.
  Result<void> set_maintenance(const InstanceKey& instance, bool is_registered, ClusterTime now,
                               const std::string& reason = {});
  /// Returns: false if the flag was not set.
  bool clear_maintenance(const InstanceKey& instance, ClusterTime now);
  /// The instance registers. Returns: whether an operator has it in maintenance.
  bool appear(const InstanceKey& instance, ClusterTime now);
  /// The instance has left the registry. Keeps an earlier `deregistered` if the departure has none.
  void disappear(const InstanceKey& instance, Departure departure);
  /// An operator deregisters an instance after its lease has ended. Requires: is_lost().
  void deregister_lost(const InstanceKey& instance, Revision revision);
  /// Whether an instance of the service has left this address since another service last took it.
  bool has_used(std::uint64_t address, const std::string& service) const;
  /// A new service takes the address. Returns: the lost instances that this drops.
  std::vector<InstanceKey> take_address(std::uint64_t address);
  /// Drops at most `most` instances that were lost at or before `time`, and returns them.
  std::vector<InstanceKey> drop_lost(ClusterTime time, std::size_t most);
  /// When the oldest lost instance that is not dropped was lost.
  std::optional<ClusterTime> oldest_loss() const;

  /// Whether the instance last left the registry with its lease, and has not been deregistered since.
  bool is_lost(const InstanceKey& instance) const;
  bool was_there(const InstanceKey& instance, ClusterTime now) const;
  /// Whether the instance had passed when it lost its lease.
  bool had_passed(const InstanceKey& instance, ClusterTime now) const;
  bool is_deregistered_after(const InstanceKey& instance, Revision registered, ClusterTime now) const;
  /// The ids of the service's instances that went with their leases: after the last one that was
  /// deregistered, and at most kLostTogether before the last of all. Omits those that were dropped, and those
  /// that an operator has put in maintenance or has deregistered since.
  std::vector<std::string> lost_together(const std::string& service) const;

  const Flags& flags() const { return flags_; }
  const Departures& departures() const { return departures_; }
  std::size_t memory_bytes() const { return memory_bytes_; }

  // The checkpoint: see base/changed_rows.h.
  void load(InstanceKey instance, MaintenanceFlag flag);
  void load(InstanceKey instance, Departure departure);
  ChangedRows<InstanceKey, MaintenanceFlag>& flag_changes() { return flag_changes_; }
  ChangedRows<InstanceKey, Departure>& departure_changes() { return departure_changes_; }
  std::size_t pending() const { return flag_changes_.pending() + departure_changes_.pending(); }

 private:
  void put_flag(const InstanceKey& instance, MaintenanceFlag flag);
  Flags::iterator erase_flag(Flags::iterator flag);
  void put_departure(const InstanceKey& instance, const Departure& departure);
  void unindex(const InstanceKey& instance, const Departure& departure);
  void forget_old_departures(ClusterTime now);

  Flags flags_;
  Departures departures_;
  std::set<std::pair<ClusterTime, InstanceKey>> by_time_;       // the departures
  std::set<std::pair<ClusterTime, InstanceKey>> losses_;        // those that are lost and not dropped
  std::set<std::pair<std::uint64_t, InstanceKey>> by_address_;  // those with an address
  ChangedRows<InstanceKey, MaintenanceFlag> flag_changes_;
  ChangedRows<InstanceKey, Departure> departure_changes_;
  std::size_t memory_bytes_ = 0;
};

}  // namespace holdfast::registry
