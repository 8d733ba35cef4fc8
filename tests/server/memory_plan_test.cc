#include "server/memory_plan.h"

#include "base/limits.h"
#include "rpc/member_info.h"
#include "tests/catch.h"

namespace holdfast::server {
namespace {

using limits::kKiB;
using limits::kMiB;

MemoryPlan plan_for(std::uint64_t limit, std::size_t max_connections = 0) {
  return plan_memory(choose_memory_budget(limit, {}), max_connections, limits::kMaxClientFrameBytes);
}

MemoryInUse connected(std::size_t connections, MemoryInUse use = {}) {
  use.connections = connections;
  use.connection_bytes = connections * 36 * kKiB;
  return use;
}

TEST_CASE("the budgets follow the memory limit, but always hold the largest request") {
  CHECK(plan_for(1024 * kMiB).most == ClientLimits{16'384, 1024 * kMiB / 5, 64 * kMiB, 128 * kMiB});
  CHECK(plan_for(100 * kMiB).most == ClientLimits{2048, 20 * kMiB, 16 * kMiB, 64 * kMiB});
  CHECK(plan_for(65'536 * kMiB).most.request_bytes == 128 * kMiB);
  const std::size_t largest = rpc::RequestLimits{limits::kMostRequestBytes}.frame_bytes();
  CHECK(plan_memory(choose_memory_budget(100 * kMiB, {}), 0, largest).most.request_bytes > 3 * largest);
}

TEST_CASE("a member without a memory limit limits only its buffers") {
  const MemoryPlan plan = plan_for(0);
  node::Options options;
  apply_memory_plan(plan, options);
  CHECK(options.bounds.checkpoint_backlog_bytes == SIZE_MAX);
  CHECK(plan.page_cache_bytes == 0);
  CHECK(client_limits(plan, connected(1'000'000)) == ClientLimits{SIZE_MAX, 0, 128 * kMiB, 512 * kMiB});
}

TEST_CASE("two states at the highest threshold and the buffers fit into the memory limit") {
  for (std::uint64_t limit = 100 * kMiB; limit < 1'000'000 * kMiB; limit *= 2) {
    node::Options options;
    apply_memory_plan(plan_for(limit), options);
    const std::uint64_t quota = options.bounds.memory.quota_bytes;
    CHECK(quota > limit / 8);
    CHECK(options.bounds.proposal_bytes >= limits::kMaxEntryBytes);
    CHECK(options.bounds.proposal_bytes < limit / 6);
    CHECK(quota * 24 / 10 + 2 * options.bounds.checkpoint_backlog_bytes < limit);
  }
}

TEST_CASE("each budget alone reaches its maximum") {
  const MemoryPlan plan = plan_for(GENERATE(256U, 1024U, 16'384U) * kMiB);
  CHECK(client_limits(plan, connected(10)) == plan.most);
  CHECK(client_limits(plan, connected(plan.most.connections)).connections == plan.most.connections);
  CHECK(client_limits(plan, connected(10, {.watch_bytes = plan.most.watch_bytes})).watch_bytes ==
        plan.most.watch_bytes);
}

TEST_CASE("the state and all budgets together fit into the memory limit") {
  const std::uint64_t limit = GENERATE(1024U, 4096U) * kMiB;
  const MemoryPlan plan = plan_for(limit);
  const std::uint64_t state = plan.budget.limit.quota_bytes / 100 * GENERATE(0U, 50U, 100U);
  MemoryInUse use = connected(1, {state});
  use = connected(client_limits(plan, use).connections, use);
  use.watch_bytes = client_limits(plan, use).watch_bytes;
  const ClientLimits left = client_limits(plan, use);
  CHECK(left.connections >= use.connections);
  CHECK(left.watch_bytes >= plan.most.watch_bytes / 4);
  CHECK(left.request_bytes > 3 * limits::kMaxClientFrameBytes);
  CHECK(32 * kMiB + plan.page_cache_bytes + state + plan.backlog_bytes + use.connection_bytes +
            use.watch_bytes + left.request_bytes + left.response_bytes <=
        limit);
}

TEST_CASE("a full state leaves room for a fleet") {
  const MemoryPlan plan = plan_for(1024 * kMiB);
  const MemoryInUse use = connected(12'000, {plan.budget.limit.quota_bytes});
  CHECK(client_limits(plan, use).connections >= use.connections);
}

TEST_CASE("connections are outside the pool if the operator configures both their number and the memory") {
  CHECK(client_limits(plan_for(256 * kMiB, 50'000), connected(40'000)) == plan_for(256 * kMiB, 50'000).most);
  const MemoryPlan in_cgroup =
      plan_memory(choose_memory_budget({}, {.cgroup = 256 * kMiB}), 50'000, limits::kMaxClientFrameBytes);
  CHECK(client_limits(in_cgroup, connected(1000)).connections < 5000);
}

}  // namespace
}  // namespace holdfast::server
