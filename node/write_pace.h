#pragma once

#include <cstddef>

namespace holdfast::node {

/// How fast the leader may accept writes without outrunning its checkpoints, in bytes of log entries.
struct WritePace {
  double bytes_per_second = 0;  ///< zero: no limit
  std::size_t burst_bytes = 0;  ///< may be accepted at once; also the most that one write counts for
};

}  // namespace holdfast::node
