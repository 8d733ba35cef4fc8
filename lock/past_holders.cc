#include "lock/past_holders.h"

#include <algorithm>
#include <utility>

#include "lock/claim_memory.h"

namespace holdfast::lock {

void PastHolders::add(PastHolder holder) {
  const std::uint64_t number = holders_.empty() ? 1 : holders_.rbegin()->first + 1;
  const auto lock = by_lock_.try_emplace(holder.lock).first;
  lock->second.push_back(number);
  changes_.touch(number, nullptr);
  memory_bytes_ += lock::memory_bytes(holder);
  holders_.emplace_hint(holders_.end(), number, std::move(holder));
  if (lock->second.size() > kOfOneLock) forget_oldest(lock);
  if (holders_.size() > kInAll) forget_oldest(by_lock_.find(holders_.begin()->second.lock));
}

void PastHolders::forget_oldest(ByLock::iterator lock) {
  std::vector<std::uint64_t>& numbers = lock->second;
  const auto oldest = holders_.find(numbers.front());
  changes_.touch_erased(oldest->first, oldest->second);
  memory_bytes_ -= lock::memory_bytes(oldest->second);
  holders_.erase(oldest);
  numbers.erase(numbers.begin());
  if (numbers.empty()) by_lock_.erase(lock);
}

std::vector<PastHolder> PastHolders::of(const std::string& lock) const {
  std::vector<PastHolder> found;
  const auto numbers = by_lock_.find(lock);
  if (numbers == by_lock_.end()) return found;
  for (const std::uint64_t number : numbers->second) found.push_back(holders_.at(number));
  std::reverse(found.begin(), found.end());
  return found;
}

void PastHolders::load(std::uint64_t number, PastHolder holder) {
  const auto [row, is_new] = holders_.emplace(number, std::move(holder));
  if (!is_new) return;
  memory_bytes_ += lock::memory_bytes(row->second);
  std::vector<std::uint64_t>& numbers = by_lock_[row->second.lock];
  numbers.insert(std::lower_bound(numbers.begin(), numbers.end(), number), number);
}

}  // namespace holdfast::lock
