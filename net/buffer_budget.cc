#include "net/buffer_budget.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <vector>

namespace holdfast::net {
namespace {

// A stalled connection ranks as if it were this many times larger. Otherwise, stalled connections that
// together fill the budget would cause the eviction of every healthy client with a larger message.
constexpr std::size_t kStalledWeight = 16;
constexpr std::chrono::seconds kStalledAfter{1};
constexpr std::chrono::seconds kEvictionWarningInterval{10};

}  // namespace

void BufferBudget::set_limit(std::size_t bytes) {
  peak_bytes_ = std::max(peak_bytes_, std::min(used_bytes_, limit_bytes_));
  limit_bytes_ = bytes;
  if (used_bytes_ > limit_bytes_) schedule_eviction();
}

void BufferBudget::schedule_eviction() {
  if (std::exchange(is_eviction_scheduled_, true)) return;
  eviction_.set_after({}, [this] {
    evict_largest();
    is_eviction_scheduled_ = false;
    if (used_bytes_ > limit_bytes_) schedule_eviction();
  });
}

void BufferBudget::evict_largest() {
  if (used_bytes_ <= limit_bytes_) return;
  // The state needs memory that the buffers have used. The allocator can reuse a page for large values only
  // if the whole page is free, and the remaining stalled accounts would keep a buffer in almost every page.
  const bool evicts_all_stalled = limit_bytes_ < peak_bytes_;
  if (evicts_all_stalled) peak_bytes_ = 0;
  struct Candidate {
    std::size_t rank;
    bool is_stalled;
    std::shared_ptr<BufferAccount> account;  // an eviction may drop all other owners
  };
  std::vector<Candidate> candidates;
  std::size_t stalled_bytes = 0;
  const Instant now = loop_.now();
  for (BufferAccount* const account : accounts_) {
    if (account->bytes_ == 0) continue;
    const bool is_stalled = now - account->changed_at_ >= kStalledAfter;
    const std::size_t rank = account->bytes_ * (is_stalled ? kStalledWeight : 1);
    candidates.push_back({rank, is_stalled, account->shared_from_this()});
    if (is_stalled) stalled_bytes += account->bytes_;
  }
  std::ranges::sort(candidates, std::greater(), &Candidate::rank);

  // Freeing more than the excess spreads the cost of the sort over many reads.
  const std::size_t target_bytes = limit_bytes_ - limit_bytes_ / 8;
  // Many small stalled accounts would otherwise rank below every healthy client with a large message.
  if (evicts_all_stalled || stalled_bytes >= used_bytes_ - target_bytes)
    std::ranges::stable_partition(candidates, &Candidate::is_stalled);
  for (const Candidate& candidate : candidates) {
    const bool evicts_entirely = evicts_all_stalled && candidate.is_stalled;
    if (used_bytes_ <= target_bytes && !evicts_entirely) continue;
    if (candidate.account->budget_ == nullptr) continue;
    ++evictions_;
    warn(*candidate.account);
    candidate.account->evict_(evicts_entirely ? candidate.account->bytes_ : used_bytes_ - target_bytes);
  }
}

void BufferBudget::warn(const BufferAccount& account) {
  const Instant now = loop_.now();
  if (now < next_warning_) return;
  next_warning_ = now + kEvictionWarningInterval;
  logging_.write(LogLevel::kWarn, "client_evicted",
                 {{"address", account.address_},
                  {"buffers", kind_},
                  {"bytes", account.bytes_},
                  {"limit", limit_bytes_},
                  {"evictions", evictions_}});
}

BufferAccount::BufferAccount(BufferBudget& budget, std::string address, Callback<void(std::size_t)> evict)
    : budget_(&budget), address_(std::move(address)), evict_(std::move(evict)) {
  budget.accounts_.insert(this);
}

void BufferAccount::close() {
  if (budget_ == nullptr) return;
  budget_->used_bytes_ -= bytes_;
  budget_->accounts_.erase(this);
  budget_ = nullptr;
}

void BufferAccount::change(std::size_t old_bytes, std::size_t new_bytes) {
  bytes_ = bytes_ - old_bytes + new_bytes;
  if (budget_ == nullptr) return;
  changed_at_ = budget_->loop_.recent();
  budget_->used_bytes_ = budget_->used_bytes_ - old_bytes + new_bytes;
  if (budget_->used_bytes_ > budget_->limit_bytes_) budget_->schedule_eviction();
}

}  // namespace holdfast::net
