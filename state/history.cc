#include "state/history.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <unordered_set>
#include <utility>

#include "base/check.h"

namespace holdfast::state {

namespace {

// A row costs a write of its own in the checkpoint, and a reader reads whole rows.
constexpr std::size_t kPackChanges = 512;
constexpr std::size_t kPackBytes = 256 * 1024;
// Without the large values, which a reader reads only if it needs them.
constexpr std::size_t kStoredPackBytes = 64 * 1024;
// A step of trim() takes some tens of microseconds.
constexpr std::size_t kTrimStep = 1024;

// Of a change, beside its key and its values.
constexpr std::size_t kBytesBesideText = sizeof(config::Change) + 48;

std::size_t size_of(const config::Change& change) { return kBytesBesideText + change.text_bytes(); }

std::size_t stored_size_of(const config::Change& change) {
  const auto large_bytes = [](const config::KeyValue& key) {
    return key && key.value_id() != 0 ? key.value().size() : 0;
  };
  return size_of(change) - large_bytes(change) - large_bytes(change.before);
}

/// A pack ends with the revision that fills it. Requires: next != end.
History::Changes::const_iterator end_of_pack(History::Changes::const_iterator next,
                                             History::Changes::const_iterator end) {
  std::size_t bytes = 0;
  std::size_t stored_bytes = 0;
  for (std::size_t count = 0;
       next != end && count < kPackChanges && bytes < kPackBytes && stored_bytes < kStoredPackBytes;
       ++count, ++next) {
    bytes += size_of(*next);
    stored_bytes += stored_size_of(*next);
  }
  const Revision last = std::prev(next)->revision();
  return std::find_if(next, end, [last](const config::Change& change) { return change.revision() != last; });
}

/// The last change always stays, because it proves to a loader that the history is complete.
void reduce_pack(HistoryPack& pack, Revision first_read, const config::ConfigTable& table, bool merges) {
  std::vector<config::Change> kept;
  std::optional<config::KeyRange> absent;  // from the last kept deletion up to the next current key
  std::size_t deletion = 0;                // its position
  for (config::Change& change : pack.changes) {
    const bool is_read = change.revision() >= first_read;
    if (!is_read) change.before = {};
    if (is_read || &change == &pack.changes.back()) {
      kept.push_back(std::move(change));
    } else if (change.is_put()) {
      const config::KeyValue* const current = table.find(change.key());
      if (current && current->mod_revision() == change.revision()) kept.push_back(std::move(change));
    } else if (merges && absent && absent->contains(change.key())) {
      std::string& end = pack.range_ends[deletion];
      if (change.key() >= end) end.assign(change.key()).push_back('\0');
    } else if (!table.find(change.key())) {
      absent = config::KeyRange{std::string(change.key()), {}};
      if (const auto [next, end] = table.range(*absent); next != end) absent->end = next->first;
      deletion = kept.size();
      kept.push_back(std::move(change));
    }
  }
  pack.changes = std::move(kept);
}

}  // namespace

void History::append(config::Change change) {
  INVARIANT(changes_.empty() || changes_.back().revision() <= change.revision(),
            "a watcher would see changes out of order");
  fresh_bytes_ += size_of(change);
  changes_.push_back(std::move(change));
  drop(2);  // more than one, so that what is to be dropped shrinks
}

std::pair<History::Changes::const_iterator, History::Changes::const_iterator> History::since(
    Revision from) const {
  INVARIANT(from >= first_in_memory_, "changes that are only in the checkpoint would be left out");
  const auto first =
      std::lower_bound(changes_.begin(), changes_.end(), from,
                       [](const config::Change& change, Revision at) { return change.revision() < at; });
  return {first, changes_.end()};
}

const config::Change* History::find(Revision at, std::string_view key) const {
  const auto [first, end] = since(at);
  return find_change(first, end, at, key);
}

void History::start_at(Revision first) {
  INVARIANT(changes_.empty(), "a history begins once");
  first_in_memory_ = first;
}

void History::freeze() {
  INVARIANT(frozen_begin_ == frozen_end_, "changes of the last checkpoint would be lost");
  frozen_bytes_ += fresh_bytes_;
  fresh_bytes_ = 0;
  frozen_end_ = changes_.size();
}

void History::reduce(Revision first_read, const config::ConfigTable& table, bool merges) {
  std::unordered_set<ValueId> unread;
  for (auto value = replaced_.begin(); value != replaced_.end() && value->first < first_read; ++value)
    unread.insert(value->second.id);
  while (frozen_begin_ < frozen_end_ && changes_[frozen_begin_].revision() < first_read) {
    HistoryPack& pack = reduced_.emplace_back(next_pack());
    std::erase_if(pack.values, [&unread](const LargeValue& value) { return unread.contains(value.id); });
    reduce_pack(pack, first_read, table, merges);
  }
}

void History::unfreeze() {
  frozen_begin_ = frozen_end_ = durable_end_;
  replaced_taken_ = 0;
}

std::vector<HistoryPack> History::take(std::size_t most_packs) {
  std::vector<HistoryPack> packs;
  for (; packs.size() < most_packs && !reduced_.empty(); reduced_.pop_front())
    packs.push_back(std::move(reduced_.front()));
  while (packs.size() < most_packs && frozen_begin_ < frozen_end_) packs.push_back(next_pack());
  return packs;
}

HistoryPack History::next_pack() {
  const auto first = changes_.cbegin() + static_cast<std::ptrdiff_t>(frozen_begin_);
  const auto end = end_of_pack(first, changes_.cbegin() + static_cast<std::ptrdiff_t>(frozen_end_));
  HistoryPack pack{first->revision(), std::prev(end)->revision(), std::vector<config::Change>(first, end)};
  frozen_begin_ += pack.changes.size();
  for (const config::Change& change : pack.changes) {
    if (const ValueId id = change.value_id()) pack.values.push_back({id, change.shared_value()});
  }
  while (replaced_taken_ < replaced_.size() && replaced_[replaced_taken_].first <= pack.last)
    pack.replaced.push_back(replaced_[replaced_taken_++].second);
  return pack;
}

void History::checkpoint_durable(std::size_t keep_bytes) {
  INVARIANT(frozen_begin_ == frozen_end_, "a checkpoint without all its history became durable");
  for (; replaced_taken_ > 0; --replaced_taken_) replaced_.pop_front();
  durable_end_ = frozen_end_;
  durable_bytes_ += frozen_bytes_;
  frozen_bytes_ = 0;
  keep_bytes_ = keep_bytes;
}

bool History::trim() {
  drop(kTrimStep);
  return keeps_too_much();
}

void History::drop(std::size_t most) {
  for (; most > 0 && keeps_too_much(); --most) {
    const config::Change& oldest = changes_.front();
    // From here on the rest of its revision is in memory to no use.
    first_in_memory_ = oldest.revision().next();
    durable_bytes_ -= size_of(oldest);
    changes_.pop_front();
    --durable_end_;
    --frozen_begin_;
    --frozen_end_;
  }
}

}  // namespace holdfast::state
