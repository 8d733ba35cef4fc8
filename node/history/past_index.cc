#include "node/history/past_index.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

// Of the loop's time at a time.
constexpr std::size_t kChangesPerTurn = 2048;
constexpr std::size_t kLooksPerTurn = 2048;
// Of history, looked at by one task of the store.
constexpr std::size_t kLoadedBytes = 1 << 20;

/// Of the packs that one task looks at.
struct Loaded {
  std::vector<config::PastChange> changes;
  std::size_t bytes = 0;
  Revision next;     // where to go on; none: at the end
  Revision damaged;  // the last revision that could not be read

  /// As CheckpointStore::Visit.
  Revision look_at(const HistoryRow& row, Revision last) {
    if (row.is_damaged()) {
      damaged = row.last;
      return next = row.last < last ? row.last.next() : Revision();
    }
    auto listed = state::list_history(row.changes);
    INVARIANT(listed, "a pack of the history whose checksum is right cannot be read");
    std::move(listed->begin(), listed->end(), std::back_inserter(changes));
    bytes += row.changes.size();
    next = row.last < last ? row.last.next() : Revision();
    return bytes < kLoadedBytes ? next : Revision();
  }
};

}  // namespace

// Weak, because tests/sim/overrides.cc replaces it.
[[gnu::weak]] Duration PastIndex::trim_interval() { return std::chrono::seconds(60); }

PastIndex::PastIndex(state::Machine& machine, CheckpointStore& store, Loop& loop)
    : machine_(machine), store_(store), loop_(loop) {}

void PastIndex::start() {
  ++exchanges_;
  pinned_.clear();
  damaged_through_ = {};
  load_through_ = machine_.revision();
  kept_from_ = first_known();
  machine_.keep_changes_from(kept_from_);
  loading_ = kept_from_ <= load_through_ && !HOLDFAST_SEEDED_BUG(past_is_not_loaded_at_a_start);
  if (loading_) load(kept_from_);
}

void PastIndex::load(Revision from) {
  auto loaded = std::make_shared<Loaded>();  // owners: the callbacks below, one after the other
  store_.visit_history(
      from, [loaded, last = load_through_](const HistoryRow& row) { return loaded->look_at(row, last); },
      lifetime_.guard([this, loaded, exchanges = exchanges_] {
        if (exchanges != exchanges_) return;
        damaged_through_ = std::max(damaged_through_, loaded->damaged);
        add(std::move(loaded->changes), 0, loaded->next);
      }));
}

void PastIndex::add(std::vector<config::PastChange> changes, std::size_t next, Revision from) {
  const std::size_t end = std::min(changes.size(), next + loop_.slice(kChangesPerTurn));
  for (; next < end; ++next) machine_.load_change(changes[next]);
  if (next < changes.size()) {
    return loop_.post(
        lifetime_.guard([this, changes = std::move(changes), next, from, exchanges = exchanges_]() mutable {
          if (exchanges == exchanges_) add(std::move(changes), next, from);
        }));
  }
  if (from) return load(from);
  loading_ = false;
  for (auto& ready : std::exchange(waiting_, {})) ready();
}

Result<void> PastIndex::check(Revision at) const {
  if (at > machine_.revision()) {
    return fail(Errc::kFutureRevision,
                "revision " + std::to_string(at.value()) + " does not exist yet; the latest revision is " +
                    std::to_string(machine_.revision().value()),
                machine_.revision());
  }
  const bool is_known = at == machine_.revision() || at.next() >= kept_from_;
  const auto pin = pinned_.find(at);
  if (is_known && (machine_.is_readable(at) || (pin != pinned_.end() && loop_.now() < pin->second.limit)))
    return check_intact(at.next());
  return fail(Errc::kCompacted,
              "revision " + std::to_string(at.value()) +
                  " has been compacted; the oldest available revision is " +
                  std::to_string(machine_.first_readable().value()),
              machine_.first_readable());
}

Result<void> PastIndex::check_intact(Revision from) const {
  if (from <= damaged_through_) return fail(damaged_history(damaged_through_));
  return {};
}

void PastIndex::when_loaded(Revision at, Callback<void()> ready) {
  if (!loading_ || at >= load_through_) return ready();
  waiting_.push_back(std::move(ready));
}

void PastIndex::pin(Revision at) {
  Pin& pin = pinned_[at];
  if (machine_.is_readable(at)) pin.limit = loop_.now() + kLongestPin;
  pin.until = std::min(loop_.now() + kPinned, pin.limit);
}

Revision PastIndex::needed() const {
  const bool is_pinned = !pinned_.empty() && !HOLDFAST_SEEDED_BUG(compaction_takes_what_is_being_read);
  return !is_pinned ? first_known() : std::min(first_known(), pinned_.begin()->first.next());
}

void PastIndex::run() {
  const Instant now = loop_.now();
  std::erase_if(pinned_, [now](const auto& pin) { return pin.second.until <= now; });
  const Revision needed = this->needed();
  if (needed <= kept_from_ || trimming_ || now < trim_from_) return;
  trim_from_ = now + trim_interval();
  kept_from_ = needed;
  machine_.keep_changes_from(kept_from_);
  trim();
}

void PastIndex::trim_now() {
  std::erase_if(pinned_, [this](const auto& pin) { return pin.first.next() < first_known(); });
  trim_from_ = Instant::min();
  run();
}

void PastIndex::trim() {
  trimming_ = machine_.trim_changes(loop_.slice(kLooksPerTurn));
  if (trimming_) loop_.post(lifetime_.guard([this] { trim(); }));
}

}  // namespace holdfast::node
