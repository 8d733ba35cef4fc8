#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/time.h"
#include "node/condition.h"

namespace holdfast::server {

/// Decides from periodic measurements whether a member lacks CPU time or has a slow disk.
class Slowness {
 public:
  /// The times of the CPU and of the log, and the number of writes, are totals since the start.
  struct Sample {
    Instant time;
    Duration lag{0};       ///< how late the event loop took this sample
    Duration cpu_time{0};  ///< of the event loop's thread
    std::uint64_t log_writes = 0;
    Duration log_write_time{0};
    std::optional<Duration> election_timeout = {};  ///< only on a leader
  };

  /// Returns: a condition if the event loop did not run for seconds before this sample, or on a leader for
  /// long enough to cause an election. The pause is over by now.
  std::optional<node::Condition> add(const Sample& sample);
  /// The warnings that the last few seconds justify.
  std::vector<node::Condition> warnings() const;

 private:
  std::deque<Sample> window_;
};

}  // namespace holdfast::server
