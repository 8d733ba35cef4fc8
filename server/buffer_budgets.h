#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/logging.h"
#include "net/buffer_budget.h"
#include "net/event_loop.h"
#include "rpc/server_statistics.h"

namespace holdfast::server {

struct BufferLimits {
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;
};

/// `max_memory_bytes` is 0 if the member has no memory limit. `frame_bytes` is the maximum message size.
BufferLimits buffer_limits(std::uint64_t max_memory_bytes, std::size_t frame_bytes);

/// The budgets that all connections to the client ports and the pages ports share. They are separate so that
/// slow readers cannot cause the eviction of writers.
struct BufferBudgets {
  BufferBudgets(net::EventLoop& loop, LogSink& logging, const BufferLimits& limits)
      : requests(loop, logging, "requests", limits.request_bytes),
        responses(loop, logging, "responses", limits.response_bytes) {}

  /// For the metrics.
  std::vector<rpc::BufferUse> use() const;

  net::BufferBudget requests;   ///< partly received requests
  net::BufferBudget responses;  ///< responses that clients have not read
};

}  // namespace holdfast::server
