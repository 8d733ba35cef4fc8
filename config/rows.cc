#include "config/rows.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"

namespace holdfast::config {

namespace {

std::size_t steps(Rows::const_iterator first, Rows::const_iterator last) {
  return static_cast<std::size_t>(std::distance(first, last));
}

constexpr std::size_t kMinShardSlots = 4;

std::size_t nonzero_hash(std::string_view key) {
  return std::max<std::size_t>(std::hash<std::string_view>()(key), 1);
}

}  // namespace

const Rows::iterator* RowIndex::find(std::string_view key) const {
  const std::size_t hash = nonzero_hash(key);
  const Shard& shard = shards_[hash % kShards];
  if (shard.used == 0) return nullptr;
  for (std::size_t at = shard.home(hash); shard.slots[at].hash != 0; at = shard.wrap(at + 1)) {
    const Slot& slot = shard.slots[at];
    // The caller reads the value next, so the value's copy of the key costs no extra cache miss.
    if (slot.hash == hash && slot.row->second.now.key() == key) return &slot.row;
  }
  return nullptr;
}

void RowIndex::inserted(Rows::iterator row) {
  const std::size_t hash = nonzero_hash(row->first);
  Shard& shard = shards_[hash % kShards];
  if (++shard.used > shard.slots.size() / 4 * 3) shard.rehash(2 * shard.slots.size());
  shard.place({hash, row});
}

void RowIndex::erasing(Rows::const_iterator row) {
  const std::size_t hash = nonzero_hash(row->first);
  Shard& shard = shards_[hash % kShards];
  std::size_t gap = shard.home(hash);
  for (; shard.slots[gap].hash != hash || shard.slots[gap].row != row; gap = shard.wrap(gap + 1))
    INVARIANT(shard.slots[gap].hash != 0, "a row is missing from the index");
  // A lookup stops at a free slot, so each later row whose probe sequence crosses the gap moves into the gap.
  for (std::size_t at = shard.wrap(gap + 1); shard.slots[at].hash != 0; at = shard.wrap(at + 1)) {
    if (shard.wrap(at - shard.home(shard.slots[at].hash)) < shard.wrap(at - gap)) continue;
    shard.slots[gap] = shard.slots[at];
    gap = at;
  }
  shard.slots[gap] = {};
  if (--shard.used < shard.slots.size() / 8) shard.rehash(shard.slots.size() / 2);
}

void RowIndex::Shard::place(const Slot& slot) {
  std::size_t at = home(slot.hash);
  while (slots[at].hash != 0) at = wrap(at + 1);
  slots[at] = slot;
}

void RowIndex::Shard::rehash(std::size_t size) {
  for (const Slot& slot : std::exchange(slots, std::vector<Slot>(std::max(size, kMinShardSlots)))) {
    if (slot.hash != 0) place(slot);
  }
}

RowCounts::Groups::iterator RowCounts::group_of(std::string_view key) {
  const auto next = groups_.upper_bound(key);
  return next == groups_.begin() ? next : std::prev(next);
}

RowCounts::Groups::iterator RowCounts::begin_with(Groups::iterator group, Rows::const_iterator first) {
  auto moved = groups_.extract(group);
  moved.key() = first->first;
  moved.mapped().first = first;
  return groups_.insert(std::move(moved)).position;
}

void RowCounts::split(Groups::iterator group) {
  const std::size_t left = group->second.count / 2;
  const auto middle = std::next(group->second.first, static_cast<std::ptrdiff_t>(left));
  groups_.emplace_hint(std::next(group), middle->first, Group{middle, group->second.count - left});
  group->second.count = left;
}

void RowCounts::inserted(Rows::const_iterator row) {
  if (groups_.empty()) {
    groups_.emplace(row->first, Group{row, 1});
    return;
  }
  auto group = group_of(row->first);
  ++group->second.count;
  if (row->first < group->first) group = begin_with(group, row);
  if (group->second.count > kMostInGroup) split(group);
}

void RowCounts::erasing(Rows::const_iterator row) {
  auto group = group_of(row->first);
  INVARIANT(group != groups_.end() && group->second.count > 0, "a row was never counted");
  if (--group->second.count == 0) {
    groups_.erase(group);
    return;
  }
  if (group->second.first == row) group = begin_with(group, std::next(row));
  if (group == groups_.begin() || group->second.count >= kFewInGroup) return;
  const auto before = std::prev(group);
  if (before->second.count + group->second.count > kMostInGroup / 2) return;
  before->second.count += group->second.count;
  groups_.erase(group);
}

std::size_t RowCounts::between(const Rows& rows, Rows::const_iterator first,
                               Rows::const_iterator last) const {
  if (first == last) return 0;
  const auto next = groups_.upper_bound(first->first);
  const auto end = last == rows.end() ? groups_.end() : groups_.upper_bound(last->first);
  if (next == end) {
    // In one group; a few hundred steps at most.
    return steps(first, last);
  }
  std::size_t count = steps(first, next->second.first);
  auto group = next;
  for (; std::next(group) != end; ++group) count += group->second.count;
  return count + (last == rows.end() ? group->second.count : steps(group->second.first, last));
}

}  // namespace holdfast::config
