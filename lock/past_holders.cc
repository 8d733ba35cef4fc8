#include "lock/past_holders.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "lock/claim_memory.h"

namespace holdfast::lock {

void PastHolders::add(PastHolder holder) {
  const std::uint64_t number = holders_.empty() ? 1 : holders_.rbegin()->first + 1;
  const auto lock = by_lock_.try_emplace(holder.lock).first;
  memory_bytes_ += lock::memory_bytes(holder);
  lock->second.push_back(holders_.emplace_hint(holders_.end(), number, std::move(holder)));
  ++unsaved_;
  if (lock->second.size() > kOfOneLock) forget_oldest(lock);
  if (holders_.size() > kInAll) forget_oldest(by_lock_.find(holders_.begin()->second.lock));
}

void PastHolders::forget_oldest(ByLock::iterator lock) {
  std::vector<Table::iterator>& rows = lock->second;
  auto& [number, holder] = *rows.front();
  memory_bytes_ -= lock::memory_bytes(holder);
  if (number > frozen_through_) {
    --unsaved_;
  } else {
    removed_.push_back(number);
    if (number > taken_through_) put_aside_.emplace_back(number, std::move(holder));
  }
  holders_.erase(rows.front());
  rows.erase(rows.begin());
  if (rows.empty()) by_lock_.erase(lock);
}

bool PastHolders::was_released(const std::string& lock, Token token) const {
  return std::ranges::any_of(of(lock), [token](const PastHolder& past) {
    return past.token == token && past.ending == Ending::kReleased && past.eviction.by.empty();
  });
}

std::vector<PastHolder> PastHolders::of(const std::string& lock) const {
  std::vector<PastHolder> found;
  const auto rows = by_lock_.find(lock);
  if (rows == by_lock_.end()) return found;
  for (const auto& row : rows->second) found.push_back(row->second);
  std::reverse(found.begin(), found.end());
  return found;
}

void PastHolders::load(std::uint64_t number, PastHolder holder) {
  const auto [row, is_new] = holders_.emplace(number, std::move(holder));
  if (!is_new) return;
  memory_bytes_ += lock::memory_bytes(row->second);
  std::vector<Table::iterator>& rows = by_lock_[row->second.lock];
  rows.insert(std::ranges::lower_bound(rows, number, {}, [](auto one) { return one->first; }), row);
  taken_through_ = frozen_through_ = std::max(frozen_through_, number);
}

void PastHolders::freeze() {
  INVARIANT(frozen_removed_.empty() && put_aside_.empty() && taken_through_ == frozen_through_,
            "rows of the last checkpoint would be lost");
  // take() starts at the back. SQLite deletes fastest in key order.
  std::ranges::sort(removed_, std::greater());
  frozen_removed_.swap(removed_);
  if (!holders_.empty()) frozen_through_ = holders_.rbegin()->first;
  unsaved_ = 0;
}

std::vector<PastHolders::Taken> PastHolders::take(std::size_t most) {
  std::vector<Taken> rows;
  for (; rows.size() < most && !frozen_removed_.empty(); frozen_removed_.pop_back())
    rows.emplace_back(frozen_removed_.back(), std::nullopt);
  for (; rows.size() < most && !put_aside_.empty(); put_aside_.pop_back())
    rows.push_back(std::move(put_aside_.back()));
  for (auto next = holders_.upper_bound(taken_through_);
       next != holders_.end() && next->first <= frozen_through_; ++next) {
    if (rows.size() == most) return rows;
    rows.emplace_back(*next);
    taken_through_ = next->first;
  }
  taken_through_ = frozen_through_;
  return rows;
}

}  // namespace holdfast::lock
