#include "config/stale_row_tracker.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/seeded_bug.h"

namespace holdfast::config {

void StaleRowTracker::erased(const KeyValue& row) {
  changed(row.key().size());
  if (HOLDFAST_SEEDED_BUG(walk_forgets_what_was_deleted)) return;
  if (row.create_revision() <= newest_taken_) erased_.emplace_back(row.key());
}

void StaleRowTracker::begin(Revision now) {
  INVARIANT(!walking_, "one walk would end for two");
  walking_ = true;
  began_at_ = now;
  lag_at_begin_ = std::exchange(changed_, {});
}

void StaleRowTracker::begin_few(std::vector<std::string> keys, Revision now) {
  begin(now);
  keys_ = std::move(keys);
  erased_ = std::vector<std::string>();  // each is among the keys
}

void StaleRowTracker::begin_all(Revision now) {
  begin(now);
  keys_.swap(erased_);
  next_.emplace();
}

std::vector<StaleRowTracker::Taken> StaleRowTracker::take(const Rows& rows, std::size_t most) {
  std::vector<Taken> taken;
  std::size_t bytes = 0;
  const auto has_room = [&] { return taken.size() < most && bytes < kTakenBytes; };
  const auto take_row = [&](const std::string& key, const KeyValue& row) {
    written(row);
    bytes += key.size() + row.value().size();
    taken.emplace_back(key, row);
  };
  for (; !keys_.empty() && has_room(); keys_.pop_back()) {
    const auto row = rows.find(keys_.back());
    if (row != rows.end()) {
      take_row(row->first, row->second.now);
    } else {
      taken.emplace_back(std::move(keys_.back()), std::nullopt);
    }
  }
  if (!keys_.empty()) return taken;
  if (next_) {
    auto row = rows.lower_bound(*next_);
    for (std::size_t looks = 0; row != rows.end() && looks < kLooks && has_room(); ++row, ++looks) {
      if (row->second.now.mod_revision() > through_) take_row(row->first, row->second.now);
    }
    if (row != rows.end()) {
      next_.emplace(row->first);
      return taken;
    }
  }
  end();
  return taken;
}

void StaleRowTracker::put_back(std::vector<std::string> keys) {
  if (!walking_) {
    if (keys.empty()) return;
    walking_ = true;
    through_ = previous_through_;
    lag_at_begin_ = previous_lag_;
  }
  std::move(keys.rbegin(), keys.rend(), std::back_inserter(keys_));
  std::ranges::move(std::exchange(erased_, {}), std::back_inserter(keys_));
}

void StaleRowTracker::end() {
  walking_ = false;
  previous_through_ = std::exchange(through_, began_at_);
  previous_lag_ = std::exchange(lag_at_begin_, {});
  keys_ = std::vector<std::string>();
  next_.reset();
}

void StaleRowTracker::loaded(Revision through, Revision checkpoint) {
  through_ = through;
  newest_taken_ = checkpoint;
}

void StaleRowTracker::redone(std::size_t changes) {
  if (changed_.count == 0) {
    through_ = newest_taken_;
  } else {
    changed_.count = std::max(changed_.count, changes);
  }
}

}  // namespace holdfast::config
