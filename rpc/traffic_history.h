#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

#include "base/time.h"
#include "rpc/counters.h"

namespace holdfast::rpc {

/// The requests of the last hour, so that the console's charts are filled when they open. It excludes health
/// checks and monitoring. Thread: the loop's.
class TrafficHistory {
 public:
  static constexpr std::chrono::seconds kInterval{5};
  static constexpr std::chrono::hours kKept{1};

  /// The interval that ends `at`. Rates are per second. Without requests, there are no latencies.
  struct Point {
    Instant at;
    double requests = 0, errors = 0, commits = 0;
    std::optional<double> median_ms = {}, p99_ms = {};
  };

  /// Adds a point if one is due. `commit`: the index of the last committed entry.
  void sample(Instant now, const Counters& counters, std::uint64_t commit);
  /// Oldest first.
  const std::deque<Point>& points() const { return points_; }

 private:
  using Buckets = std::array<std::uint64_t, Durations::kBounds + 1>;
  struct Totals {
    Instant at;
    std::uint64_t commit = 0, requests = 0, errors = 0;
    Buckets durations = {};
  };

  static std::optional<double> percentile_ms(const Buckets& before, const Buckets& after, double fraction);

  std::optional<Totals> last_;
  std::deque<Point> points_;
};

}  // namespace holdfast::rpc
