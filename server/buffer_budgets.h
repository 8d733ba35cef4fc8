#pragma once

#include <string>
#include <vector>

#include "base/logging.h"
#include "net/buffer_budget.h"
#include "net/event_loop.h"
#include "rpc/server_statistics.h"
#include "server/memory_plan.h"

namespace holdfast::server {

/// The budgets that all connections to the client ports and the pages ports share. They are separate so that
/// slow readers cannot cause the eviction of writers.
struct BufferBudgets {
  BufferBudgets(net::EventLoop& loop, LogSink& logging, const ClientLimits& limits)
      : requests(loop, logging, "requests", limits.request_bytes),
        responses(loop, logging, "responses", limits.response_bytes) {}

  /// For the metrics.
  std::vector<rpc::BufferUse> use() const {
    const auto use_of = [](const net::BufferBudget& budget) {
      return rpc::BufferUse{std::string(budget.kind()), budget.used_bytes(), budget.limit_bytes(),
                            budget.evictions()};
    };
    return {use_of(requests), use_of(responses)};
  }

  net::BufferBudget requests;   ///< partly received requests
  net::BufferBudget responses;  ///< responses that clients have not read
};

}  // namespace holdfast::server
