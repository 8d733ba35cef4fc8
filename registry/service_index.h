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

  /// Both leave out an instance that is not listed. remove() requires it as it was added.
  void add(const std::string& service, const Instance& instance);
  void remove(const std::string& service, const Instance& instance);

  const Counts& counts() const { return counts_; }
  /// The services that have this name in any letter case.
  std::vector<std::string> spellings(std::string_view name) const;

  std::optional<ClusterTime> next_deadline() const;
  /// An instance that was not marked in time, and is not critical yet.
  std::optional<InstanceKey> unmarked(ClusterTime now) const;
  /// One that was critical for too long, of a service whose health is heeded.
  std::optional<InstanceKey> to_remove(ClusterTime now) const;

 private:
  using Deadlines = std::set<std::pair<ClusterTime, std::string>>;
  struct Service {
    HealthCount health;
    Deadlines removals;  ///< by id
  };

  /// None while its health is ignored.
  static std::optional<ClusterTime> next_removal(const Service& service);
  void change(const std::string& name, const Instance& instance, bool is_added);

  std::map<std::string, Service, std::less<>> services_;
  Counts counts_;
  std::set<std::pair<std::string, std::string>> by_lower_case_;
  std::set<std::pair<ClusterTime, InstanceKey>> marks_due_;
  Deadlines removals_due_;  // the next one of each service
};

}  // namespace holdfast::registry
