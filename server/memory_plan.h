#pragma once

#include <cstddef>
#include <cstdint>

#include "node/options.h"
#include "server/memory_budget.h"

/// Divides a member's memory. Pure functions. Ref: docs/internals/design.md#memory
///
///     | program | page caches | state | backlog, or a large delete | the clients' pool |
///                                     --> the state takes its memory from the pool
namespace holdfast::server {

/// The four budgets that share the clients' pool.
struct ClientLimits {
  std::size_t connections = 0;
  std::size_t watch_bytes = 0;  ///< zero: no limit
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;

  friend bool operator==(const ClientLimits&, const ClientLimits&) = default;
};

/// The estimated memory in use. It excludes the clients' buffers, which get only what the others leave.
struct MemoryInUse {
  std::uint64_t state_bytes = 0;  ///< with the large values counted in full
  std::size_t connections = 0;
  std::size_t connection_bytes = 0;
  std::size_t watch_bytes = 0;
};

struct MemoryPlan {
  MemoryBudget budget;
  std::uint64_t page_cache_bytes = 0;  ///< zero: no limit
  std::uint64_t backlog_bytes = 0;     ///< for the writes that no checkpoint contains
  ClientLimits most;                   ///< what each budget can reach while the pool has room
  std::size_t least_buffer_bytes = 0;  ///< of each kind
  bool pools_connections = true;       ///< false: the operator provides their memory beyond --max-memory
};

std::uint64_t state_quota_bytes(std::uint64_t usable_bytes);

/// `max_connections`: the option, or zero for its default. `frame_bytes`: the maximum message size.
MemoryPlan plan_memory(const MemoryBudget& budget, std::size_t max_connections, std::size_t frame_bytes);

/// Shrinks the node's buffers to fit the plan.
void apply_memory_plan(const MemoryPlan& plan, node::Options& options);

/// What the connections and watches leave of the pool.
std::uint64_t spare_bytes(const MemoryPlan& plan, const MemoryInUse& use);

/// The current limits. Each budget keeps a quarter of its maximum, so that no budget can starve another.
ClientLimits client_limits(const MemoryPlan& plan, const MemoryInUse& use);

}  // namespace holdfast::server
