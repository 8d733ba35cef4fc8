#include "lock/claim_memory.h"

namespace holdfast::lock {

namespace {

// The row, its index entries, and the change and event that its end needs.
constexpr std::size_t kClaimBytes = 700;
constexpr std::size_t kNestedWaitBytes = 96;
constexpr std::size_t kRunBytes = 280;
constexpr std::size_t kPastHolderBytes = 400;

std::size_t claim_bytes(std::string_view lock, const std::string& owner, const Terms& terms) {
  return kClaimBytes + 3 * lock.size() + owner.size() + terms.once.size() + terms.value.size() +
         (terms.around.size() + 2 * terms.inside.size()) * (kNestedWaitBytes + lock.size());
}

std::size_t eviction_bytes(const Eviction& eviction) { return eviction.by.size() + eviction.why.size(); }

}  // namespace

std::size_t memory_bytes(std::string_view lock, const Holder& holder) {
  return claim_bytes(lock, holder.owner, holder.terms) + holder.successor.size() +
         eviction_bytes(holder.eviction);
}

std::size_t memory_bytes(std::string_view lock, const Waiter& waiter) {
  return claim_bytes(lock, waiter.owner, waiter.terms);
}

std::size_t memory_bytes(std::string_view name, const Lock& lock) {
  std::size_t bytes = 0;
  for (const auto& [token, holder] : lock.holders) bytes += memory_bytes(name, holder);
  for (const auto& [token, holder] : lock.lost) bytes += memory_bytes(name, holder);
  for (const auto& [ticket, waiter] : lock.queue.waiters()) bytes += memory_bytes(name, waiter);
  return bytes;
}

std::size_t memory_bytes(const RunKey& key, const Run& run) {
  return kRunBytes + 2 * (key.first.size() + key.second.size()) + run.owner.size();
}

std::size_t memory_bytes(const PastHolder& holder) {
  return kPastHolderBytes + 2 * holder.lock.size() + holder.owner.size() + holder.once.size() +
         eviction_bytes(holder.eviction) + holder.reason.text.size();
}

std::size_t memory_bytes(const Acquire& acquire) {
  std::size_t bytes = kLockMemoryBytes + claim_bytes(acquire.lock, acquire.owner, acquire.terms);
  for (const std::string& lock : acquire.also)
    bytes += kLockMemoryBytes + claim_bytes(lock, acquire.owner, acquire.terms);
  return bytes;
}

}  // namespace holdfast::lock
