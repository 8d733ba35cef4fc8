#include "state/history_marks.h"

#include <algorithm>
#include <iterator>

namespace holdfast::state {

// Weak, because tests/sim/overrides.cc replaces it.
[[gnu::weak]] HistoryMarks::Mark HistoryMarks::min_spacing() { return {kTime, kBytes}; }

void HistoryMarks::begin(Revision next, ClusterTime now) {
  while (!marks_.empty()) remove_first();
  end_.time = now;
  add(next);
}

void HistoryMarks::append(const std::vector<config::Change>& changes, ClusterTime now) {
  if (changes.empty()) return;
  if (is_due(now)) add(changes.front().revision());
  end_.time = now;
  for (const config::Change& change : changes) {
    end_.bytes += kChangeBytes + change.key().size() + change.value().size();
    if (change.before) end_.bytes += change.before.value().size();
  }
}

void HistoryMarks::compact(Revision first, Revision last) {
  if (first > last) {
    while (!marks_.empty()) remove_first();
    return add(first);
  }
  while (marks_.size() > 1 && std::next(marks_.begin())->first <= first) remove_first();
}

bool HistoryMarks::is_due(ClusterTime now) const {
  if (marks_.empty()) return true;
  const Mark& first = marks_.begin()->second;
  const Mark& last = std::prev(marks_.end())->second;
  const Mark spacing = min_spacing();
  return end_.bytes - last.bytes >= std::max(spacing.bytes, (end_.bytes - first.bytes) / kParts) ||
         now - last.time >= std::max(spacing.time, (now - first.time) / kParts);
}

void HistoryMarks::add(Revision first) {
  const auto found = marks_.find(first);
  changes_.touch(first, found == marks_.end() ? nullptr : &found->second);
  marks_.insert_or_assign(first, end_);
}

void HistoryMarks::remove_first() {
  changes_.touch_erased(marks_.begin()->first, marks_.begin()->second);
  marks_.erase(marks_.begin());
}

}  // namespace holdfast::state
