#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/time.h"

namespace holdfast::state {

/// The longest of the recently added durations. A duration counts for at least one period, and is forgotten
/// only when later durations are added.
struct RecentMaximum {
  /// Covers daily jobs. DO NOT CHANGE without a feature level.
  static constexpr ClusterTime kPeriod = std::chrono::hours(24);

  void add(milliseconds duration, ClusterTime now) {
    if (now - period_start >= kPeriod) {
      previous = std::exchange(current, {});
      period_start = now;
    }
    current = std::max(current, duration);
  }
  milliseconds value() const { return std::max(current, previous); }

  milliseconds current{0};
  milliseconds previous{0};
  ClusterTime period_start{0};
};

}  // namespace holdfast::state
