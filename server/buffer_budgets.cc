#include "server/buffer_budgets.h"

#include <algorithm>
#include <string>

#include "base/limits.h"

namespace holdfast::server {
namespace {

// Twice the writes that a cluster can have in progress.
constexpr std::size_t kRequestBudgetBytes = 2 * limits::kMaxPendingProposalBytes;
// Four of the largest messages. That is more than the largest JSON request, which may be three times as long.
constexpr std::size_t kMinRequestBudgetFrames = 4;

// A single write can fan out to hundreds of watchers.
constexpr std::size_t kResponseBudgetBytes = 512 * limits::kMiB;
// More than one Cap'n Proto or gRPC connection can queue.
constexpr std::size_t kMinResponseBudgetBytes = 2 * limits::kMaxAnswerFrameBytes;

}  // namespace

BufferLimits buffer_limits(std::uint64_t max_memory_bytes, std::size_t frame_bytes) {
  if (max_memory_bytes == 0) return {kRequestBudgetBytes, kResponseBudgetBytes};
  return {std::clamp<std::uint64_t>(max_memory_bytes / 16, kMinRequestBudgetFrames * frame_bytes,
                                    kRequestBudgetBytes),
          std::clamp<std::uint64_t>(max_memory_bytes / 8, kMinResponseBudgetBytes, kResponseBudgetBytes)};
}

std::vector<rpc::BufferUse> BufferBudgets::use() const {
  const auto use_of = [](const net::BufferBudget& budget) {
    return rpc::BufferUse{std::string(budget.kind()), budget.used_bytes(), budget.limit_bytes(),
                          budget.evictions()};
  };
  return {use_of(requests), use_of(responses)};
}

}  // namespace holdfast::server
