#include "server/memory_plan.h"

#include <algorithm>

#include "base/limits.h"

namespace holdfast::server {

namespace {

using limits::kKiB;
using limits::kMiB;

/// A fraction of the memory, within bounds.
struct Portion {
  std::uint64_t divisor;
  std::uint64_t least;
  std::uint64_t most;

  std::uint64_t of(std::uint64_t bytes) const { return std::clamp(bytes / divisor, least, most); }
};

// The plan. docs/reference/limits.md shows it to users.
constexpr std::uint64_t kProgramBytes = 32 * kMiB;  // with its libraries and a password hash
constexpr Portion kPageCachePortion{32, 2 * kMiB, 256 * kMiB};
constexpr Portion kBacklogPortion{8, 8 * kMiB, 1024 * kMiB};
constexpr Portion kConnectionPortion{64 * kKiB, 2048, SIZE_MAX};  // a number of connections
constexpr Portion kWatchPortion{5, 1, SIZE_MAX};
constexpr Portion kRequestPortion{16, 0, 2 * limits::kMaxPendingProposalBytes};
constexpr Portion kResponsePortion{8, 2 * limits::kMaxAnswerFrameBytes, 512 * kMiB};

// The largest JSON request is three times as long as the largest message.
constexpr std::size_t kMinRequestFrames = 4;
constexpr std::size_t kGuaranteeDivisor = 4;
// A smaller pool would not even hold the guaranteed parts of the budgets.
constexpr std::uint64_t kMinPoolBytes = 64 * kMiB;

std::uint64_t left_after(std::uint64_t bytes, std::uint64_t taken) { return bytes - std::min(bytes, taken); }

std::uint64_t pool_bytes(const MemoryPlan& plan, const MemoryInUse& use) {
  const std::uint64_t for_state = use.state_bytes + plan.backlog_bytes;
  return std::max(left_after(plan.budget.usable_bytes, kProgramBytes + plan.page_cache_bytes + for_state),
                  kMinPoolBytes);
}

std::size_t within_guarantee(std::uint64_t available, std::size_t most, std::size_t guaranteed) {
  return std::min<std::uint64_t>(std::max<std::uint64_t>({available, guaranteed, 1}), most);
}

}  // namespace

std::uint64_t state_quota_bytes(std::uint64_t usable_bytes) {
  // Even the largest state leaves this much to the page caches and the clients.
  const std::uint64_t for_states =
      left_after(usable_bytes, kProgramBytes + 2 * kBacklogPortion.of(usable_bytes));
  // The state can grow to 120% of the quota, and may need a second copy.
  return std::max({for_states / 12 * 5, usable_bytes / 8, std::uint64_t{1}});
}

MemoryPlan plan_memory(const MemoryBudget& budget, std::size_t max_connections, std::size_t frame_bytes) {
  MemoryPlan plan{.budget = budget, .most = {SIZE_MAX, 0, kRequestPortion.most, kResponsePortion.most}};
  if (budget.usable_bytes != 0) {
    plan.page_cache_bytes = kPageCachePortion.of(budget.usable_bytes);
    plan.backlog_bytes = kBacklogPortion.of(budget.usable_bytes);
    plan.most = {kConnectionPortion.of(budget.usable_bytes), kWatchPortion.of(budget.usable_bytes),
                 std::max(kRequestPortion.of(budget.limit.process_bytes), kMinRequestFrames * frame_bytes),
                 kResponsePortion.of(budget.limit.process_bytes)};
  }
  plan.least_buffer_bytes = kMinRequestFrames * frame_bytes;
  plan.pools_connections = budget.source != kConfiguredSource || max_connections <= plan.most.connections;
  if (max_connections != 0) plan.most.connections = max_connections;
  return plan;
}

void apply_memory_plan(const MemoryPlan& plan, node::Options& options) {
  if (plan.budget.usable_bytes == 0) return;
  const std::size_t backlog = plan.backlog_bytes;
  options.bounds.memory = plan.budget.limit;
  options.bounds.installation_bytes = 2 * plan.budget.limit.quota_bytes;
  options.bounds.checkpoint_backlog_bytes = backlog;
  options.bounds.proposal_bytes =
      std::min(options.bounds.proposal_bytes, std::max(backlog / 2, limits::kMaxEntryBytes));
  // Checkpoints start early enough that a steady writer rarely has to wait for one.
  options.checkpoint_after_bytes = std::min(options.checkpoint_after_bytes, backlog / 16);
  options.history_memory_bytes = std::min(options.history_memory_bytes, backlog / 8);
  options.raft.max_bytes_in_flight = std::min(options.raft.max_bytes_in_flight, backlog / 8);
}

std::uint64_t spare_bytes(const MemoryPlan& plan, const MemoryInUse& use) {
  if (plan.budget.usable_bytes == 0) return UINT64_MAX;
  return left_after(pool_bytes(plan, use),
                    use.watch_bytes + (plan.pools_connections ? use.connection_bytes : 0));
}

ClientLimits client_limits(const MemoryPlan& plan, const MemoryInUse& use) {
  const ClientLimits& most = plan.most;
  if (plan.budget.usable_bytes == 0) return most;
  const std::size_t buffer_bytes = most.request_bytes + most.response_bytes;
  // On a small member, the buffers for the largest messages exceed their guarantee. They can borrow from the
  // backlog only while the state is small, because deleting a large state needs the whole backlog.
  const std::uint64_t excess = left_after(3 * plan.least_buffer_bytes, buffer_bytes / kGuaranteeDivisor);
  const std::uint64_t pool = left_after(
      pool_bytes(plan, use), buffer_bytes / kGuaranteeDivisor + std::min(excess, use.state_bytes / 2));
  const std::size_t connection_bytes = plan.pools_connections ? use.connection_bytes : 0;
  const std::size_t guaranteed_watch_bytes = most.watch_bytes / kGuaranteeDivisor;

  ClientLimits result = most;
  if (connection_bytes != 0) {
    const std::uint64_t available = left_after(pool, std::max(use.watch_bytes, guaranteed_watch_bytes));
    result.connections =
        within_guarantee(available / (connection_bytes / use.connections), most.connections,
                         kConnectionPortion.of(plan.budget.usable_bytes) / kGuaranteeDivisor);
  }
  // New watches must not push the open connections into the reserve at the end of their limit.
  result.watch_bytes =
      within_guarantee(left_after(pool, connection_bytes / 4 * 5), most.watch_bytes, guaranteed_watch_bytes);

  // Both kinds of buffers can fill up between two calls, so each gets a fixed part of the rest. A buffer's
  // spare capacity is not counted, and adds about half to its size.
  const std::uint64_t rest = left_after(pool, connection_bytes + use.watch_bytes) / 3 * 2;
  const std::uint64_t for_buffers = std::min(buffer_bytes / kGuaranteeDivisor + rest, buffer_bytes);
  // The largest message must always fit.
  result.request_bytes = std::max(for_buffers * most.request_bytes / buffer_bytes, plan.least_buffer_bytes);
  result.response_bytes = std::max(for_buffers * most.response_bytes / buffer_bytes, plan.least_buffer_bytes);
  return result;
}

}  // namespace holdfast::server
