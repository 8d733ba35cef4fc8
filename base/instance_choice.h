#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/seeded_bug.h"

/// Which instances of a service are asked for, and which get calls: the same rules for the tables, DNS and
/// the library. `Record`, `Wanted`: an instance and a filter, of the tables or of the library.
namespace holdfast {

template <typename Record>
bool is_critical(const Record& instance) {
  return instance.health == decltype(instance.health)::kCritical;
}

template <typename Wanted, typename Record>
bool is_wanted(const Wanted& wanted, const Record& instance) {
  const auto has = [](const auto& list, const auto& item) {
    return std::find(list.begin(), list.end(), item) != list.end();
  };
  const auto has_tag = [&](const auto& tag) { return has(instance.tags, tag); };
  const auto has_pair = [&](const auto& pair) {
    const auto found = instance.metadata.find(pair.first);
    return found != instance.metadata.end() && found->second == pair.second;
  };
  const bool is_healthy = instance.health == decltype(instance.health)::kPassing && !instance.maintenance;
  return (wanted.with_removed || !instance.removed) && (!wanted.healthy_only || is_healthy) &&
         (wanted.health.empty() || has(wanted.health, instance.health)) &&
         (wanted.id.empty() || wanted.id == instance.id) &&
         (wanted.zone.empty() || wanted.zone == instance.zone) &&
         (wanted.version.empty() || wanted.version == instance.version) &&
         std::all_of(wanted.tags.begin(), wanted.tags.end(), has_tag) &&
         std::all_of(wanted.metadata.begin(), wanted.metadata.end(), has_pair);
}

/// Larger is nearer: the same zone, then by the leading characters in common, so that eu-west-1b is nearer to
/// eu-west-1a than us-east-1a is. Zero for all if `from` is empty.
inline std::size_t zone_nearness(std::string_view from, std::string_view zone) {
  if (!from.empty() && from == zone) return from.size() + 1;
  return static_cast<std::size_t>(std::mismatch(from.begin(), from.end(), zone.begin(), zone.end()).first -
                                  from.begin());
}

/// Those that are equally near keep their order.
template <typename Record>
void sort_nearest_first(std::vector<Record>& instances, std::string_view zone) {
  if (zone.empty()) return;
  std::stable_sort(instances.begin(), instances.end(), [zone](const Record& one, const Record& other) {
    return zone_nearness(zone, one.zone) > zone_nearness(zone, other.zone);
  });
}

/// The lock that the active `holdfast check` daemon of a service holds.
inline std::string check_daemon_lock(const std::string& service) { return service + "/holdfast-check"; }

/// Which instances of a service receive traffic.
enum class Routing : std::uint8_t {
  kHealthy,      ///< the instances in rotation that pass or warn
  kFailingOpen,  ///< none does, so the critical instances that have passed before
  kUnavailable,  ///< none
};

/// The routing rule (docs/guides/services.md). Counts all listed instances of one service, before any filter.
class HealthCount {
 public:
  HealthCount() = default;
  template <typename Record>
  explicit HealthCount(const std::vector<Record>& instances) {
    for (const Record& instance : instances) add(instance);
  }

  template <typename Record>
  void add(const Record& instance) {
    count(instance, 1);
  }
  template <typename Record>
  void remove(const Record& instance) {
    count(instance, -1);
  }

  std::size_t all() const { return static_cast<std::size_t>(all_); }
  std::size_t critical() const { return static_cast<std::size_t>(critical_); }
  std::size_t healthy() const { return static_cast<std::size_t>(healthy_); }
  std::size_t in_rotation() const { return static_cast<std::size_t>(in_rotation_); }

  Routing routing() const {
    if (healthy_ > 0) return Routing::kHealthy;
    return fallbacks_ > 0 ? Routing::kFailingOpen : Routing::kUnavailable;
  }
  bool ignores_health() const { return routing() == Routing::kFailingOpen; }
  /// Whether the instance receives traffic.
  template <typename Record>
  bool is_in_use(const Record& instance) const {
    return !instance.maintenance && (!is_critical(instance) || (healthy_ == 0 && may_fail_open(instance)));
  }

 private:
  template <typename Record>
  static bool may_fail_open(const Record& instance) {
    return (instance.has_passed || HOLDFAST_SEEDED_BUG(never_passed_gets_traffic)) &&
           (!instance.strict_health || HOLDFAST_SEEDED_BUG(strict_instance_fails_open));
  }

  template <typename Record>
  void count(const Record& instance, std::ptrdiff_t step) {
    all_ += step;
    if (is_critical(instance)) critical_ += step;
    if (instance.maintenance) return;
    in_rotation_ += step;
    if (!is_critical(instance)) healthy_ += step;
    if (is_critical(instance) && may_fail_open(instance)) fallbacks_ += step;
  }

  std::ptrdiff_t all_ = 0;
  std::ptrdiff_t critical_ = 0;
  std::ptrdiff_t in_rotation_ = 0;  // not in maintenance
  std::ptrdiff_t healthy_ = 0;      // in rotation, and not critical
  std::ptrdiff_t fallbacks_ = 0;    // in rotation, critical, and used if no instance is healthy
};

}  // namespace holdfast
