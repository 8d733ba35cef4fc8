#include "node/history/history_compaction.h"

#include <algorithm>

#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

using state::HistoryMarks;

// So much goes at a time at least, of what is kept: each time is an entry of the log.
constexpr std::uint64_t kPartsBySize = 16;
constexpr int kPartsByAge = 64;
constexpr milliseconds kLongestPart = std::chrono::minutes(10);

std::uint64_t bytes_kept(const HistoryMarks& marks) {
  return marks.all().empty() ? 0 : marks.end().bytes - marks.all().begin()->second.bytes;
}

bool is_too_large(const HistoryLimits& limits, const HistoryMarks& marks) {
  return *limits.bytes > 0 && bytes_kept(marks) > *limits.bytes;
}

/// Calls `look` with each place where the history could begin later than it does, in order, until that says
/// false. The last one is behind all that there is.
template <typename Look>
void for_each_beginning(const state::Machine& machine, const Look& look) {
  const HistoryMarks& marks = machine.history_marks();
  for (auto mark = marks.all().upper_bound(machine.first_watchable()); mark != marks.all().end(); ++mark) {
    if (!look(mark->first, mark->second)) return;
  }
  const Revision last = machine.config_revision();
  if (last >= machine.first_watchable()) look(last.next(), marks.end());
}

}  // namespace

HistoryLimits limits_of(const HistoryLimits& given, const state::Machine& machine) {
  const bool is_limited = machine.is_history_limited() || given.age || given.bytes;
  if (!is_limited) return {milliseconds(0), 0};
  return {given.age.value_or(HistoryLimits::kDefaultAge), given.bytes.value_or(HistoryLimits::kDefaultBytes)};
}

std::optional<ClusterTime> compaction_due(const HistoryLimits& limits, const state::Machine& machine) {
  if (is_too_large(limits, machine.history_marks())) return ClusterTime(0);
  if (*limits.age == milliseconds(0)) return std::nullopt;
  std::optional<ClusterTime> due;
  for_each_beginning(machine, [&](Revision, const HistoryMarks::Mark& mark) {
    const milliseconds wait = *limits.age + std::min(*limits.age / kPartsByAge, kLongestPart);
    if (mark.time <= ClusterTime::max() - wait) due = mark.time + wait;
    return false;
  });
  return due;
}

Revision wanted_beginning(const HistoryLimits& limits, const state::Machine& machine, ClusterTime now) {
  const HistoryMarks& marks = machine.history_marks();
  const std::uint64_t most = *limits.bytes - *limits.bytes / kPartsBySize;
  const bool by_size = is_too_large(limits, marks);
  std::uint64_t kept = by_size ? bytes_kept(marks) : 0;
  Revision wanted = machine.first_watchable();
  for_each_beginning(machine, [&](Revision first, const HistoryMarks::Mark& mark) {
    const bool is_too_old = *limits.age > milliseconds(0) && now - mark.time >= *limits.age;
    if (!is_too_old && kept <= most) {
      if (HOLDFAST_SEEDED_BUG(compact_one_mark_too_far)) wanted = first;
      return false;
    }
    wanted = first;
    if (by_size) kept = marks.end().bytes - mark.bytes;
    return true;
  });
  return wanted;
}

Revision halfway_beginning(const HistoryLimits& limits, const state::Machine& machine) {
  if (*limits.age == milliseconds(0) && *limits.bytes == 0) return {};
  const HistoryLimits half{milliseconds(0), bytes_kept(machine.history_marks()) / 2};
  const Revision first = wanted_beginning(half, machine, machine.time());
  return first > machine.first_watchable() ? first : Revision();
}

}  // namespace holdfast::node
