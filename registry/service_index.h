#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/instance_choice.h"
#include "base/time.h"
#include "registry/instance.h"

namespace holdfast::registry {

/// What follows from the listed instances, so that nobody walks them: the services, and whose check runs out
/// next. Not stored.
class ServiceIndex {
 public:
  using Counts = std::map<std::string, std::size_t, std::less<>>;
  using Deadlines = std::set<std::pair<ClusterTime, std::string>>;
  struct Service {
    HealthCount health;
    std::size_t warning = 0;
    std::size_t passing_in_rotation = 0;  ///< passing, and not in maintenance
    std::size_t warning_in_rotation = 0;
    std::size_t needing_daemon = 0;  ///< see needs_check_daemon()
    Deadlines removals;              ///< by id
  };
  using Summaries = std::map<std::string, Service, std::less<>>;

  /// Both leave out an instance that is not listed. remove() requires it as it was added.
  void add(const std::string& service, const Instance& instance);
  void remove(const std::string& service, const Instance& instance);

  const Counts& counts() const { return counts_; }
  /// The services that have this name in any letter case.
  std::vector<std::string> spellings(std::string_view name) const;

  HealthCount health(std::string_view service) const;
  const Summaries& summaries() const { return services_; }

  /// `has_routing`: the cluster is at level::kRouting, which changes the rule for removals.
  std::optional<ClusterTime> next_deadline(bool has_routing) const;
  /// An instance that was not marked in time, and is not critical yet.
  std::optional<InstanceKey> unmarked(ClusterTime now) const;
  /// An instance that was critical for too long, of a service that allows removals.
  std::optional<InstanceKey> to_remove(ClusterTime now, bool has_routing) const;

 private:
  const Deadlines& removals_due(bool has_routing) const {
    return has_routing ? removals_due_ : legacy_removals_due_;
  }
  void schedule_removal(const std::string& name, const Service& service, bool is_added);
  void change(const std::string& name, const Instance& instance, bool is_added);

  Summaries services_;
  Counts counts_;
  std::set<std::pair<std::string, std::string>> by_lower_case_;
  std::set<std::pair<ClusterTime, InstanceKey>> marks_due_;
  Deadlines removals_due_;         // the next one of each service
  Deadlines legacy_removals_due_;  // the same below level::kRouting
};

}  // namespace holdfast::registry
