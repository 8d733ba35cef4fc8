#include "node/history/past_readings.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

using config::Change;
using config::KeyValue;
using config::PastChange;
using config::PastKey;

// To go through so many of the newest changes takes less than to go through all keys.
constexpr std::ptrdiff_t kFewChanges = 1 << 16;

bool is_listed_before(const PastChange& a, const PastChange& b) {
  return a.at != b.at ? a.at > b.at : a.key < b.key;
}

std::unexpected<Error> incomplete() {
  return fail(Errc::kCorrupt, "a change is missing from this member's history");
}

}  // namespace

std::size_t PastReading::at_a_time(std::size_t had, std::size_t bytes, std::size_t room) {
  if (had == 0) return kFewestAtATime;
  return std::clamp(room / (bytes / had + 1), std::size_t{1}, kMostAtATime);
}

RangeReading::RangeReading(const World& world, PastRange wanted, Done done)
    : PastReading(world), wanted_(std::move(wanted)), done_(std::move(done)) {}

void RangeReading::start() {
  if (auto readable = world_.index.check(wanted_.at); !readable) return finish(fail(readable.error()));
  begin();
  rest_ = wanted_.range;
  page_ = {};
  bytes_ = 0;
  world_.index.when_loaded(wanted_.at, guard([this] { wanted_.most > 0 ? find() : count(); }));
}

/// The history may have been compacted, or exchanged, since the read began. Then what leads to its revision
/// may be gone, and would lead to a later one.
bool RangeReading::is_void() const {
  const bool is_compacted =
      !world_.index.check(wanted_.at) && !HOLDFAST_SEEDED_BUG(past_read_overlooks_a_compaction);
  return is_exchanged() || is_compacted;
}

void RangeReading::find() {
  if (is_void()) return start();
  const std::size_t room = bytes_ < wanted_.most_bytes ? wanted_.most_bytes - bytes_ : 0;
  // One more than there is room for, to know whether there are more.
  const std::size_t most =
      std::min(at_a_time(page_.keys.size(), bytes_, room), wanted_.most - page_.keys.size()) + 1;
  keys_.clear();
  next_ = world_.machine.config().find_at(rest_, wanted_.at, world_.loop.slice(kLooksPerTurn), most, keys_);
  std::vector<PastChange> changes;
  for (const PastKey& key : keys_) {
    if (!key.value) changes.push_back({key.key, key.replaced_at});
  }
  if (changes.empty()) return take();
  world_.finder.find(std::move(changes), {.written = false},
                     guard([this](Result<std::vector<Change>> replaced) { found(std::move(replaced)); }));
}

void RangeReading::found(Result<std::vector<Change>> replaced) {
  if (!replaced) return finish(fail(std::move(replaced.error())));
  auto next = replaced->begin();
  for (PastKey& key : keys_) {
    if (key.value) continue;
    key.value = std::move(next++->before);
    if (key.value) continue;
    return is_void() ? start() : finish(incomplete());
  }
  take();
}

void RangeReading::take() {
  for (PastKey& key : keys_) {
    page_.more = page_.keys.size() >= wanted_.most || (bytes_ >= wanted_.most_bytes && !page_.keys.empty());
    if (page_.more) break;
    bytes_ += key.value.text_bytes();
    page_.keys.push_back(std::move(key.value));
  }
  if (page_.more || !next_) return count();
  rest_.begin = *std::move(next_);
  if (keys_.empty()) return post([this] { find(); });
  find();
}

void RangeReading::count() {
  // From here on it has to stay for the next page.
  if (page_.more && is_void()) return start();
  if (page_.more) world_.index.pin(wanted_.at);
  page_.count = page_.keys.size();
  if (!wanted_.counts || (wanted_.most > 0 && !page_.more)) return finish(std::move(page_));
  if (const auto count = count_back()) {
    page_.count = *count;
    return finish(std::move(page_));
  }
  page_.count = 0;
  count_all(wanted_.range);
}

/// From how many there are at present, back over what was created and deleted since.
std::optional<std::uint64_t> RangeReading::count_back() const {
  const state::History& history = world_.machine.history();
  if (wanted_.at < world_.machine.revision() && wanted_.at.next() < history.first_in_memory()) {
    return std::nullopt;
  }
  std::uint64_t count = world_.machine.config().count(wanted_.range);
  if (wanted_.at == world_.machine.revision()) return count;
  const auto [first, last] = history.since(wanted_.at.next());
  if (last - first > kFewChanges) return std::nullopt;
  for (auto change = first; change != last; ++change) {
    if (!wanted_.range.contains(change->key())) continue;
    if (!change->is_put()) ++count;
    if (change->is_put() && change->version() == 1) --count;
  }
  return count;
}

void RangeReading::count_all(config::KeyRange rest) {
  if (is_void()) return start();
  auto next =
      world_.machine.config().count_at(rest, wanted_.at, world_.loop.slice(kLooksPerTurn), page_.count);
  if (!next) return finish(std::move(page_));
  rest.begin = *std::move(next);
  post([this, rest = std::move(rest)]() mutable { count_all(std::move(rest)); });
}

ChangesReading::ChangesReading(const World& world, PastChanges wanted, Done done)
    : PastReading(world), wanted_(std::move(wanted)), done_(std::move(done)) {}

void ChangesReading::start() {
  begin();
  rest_ = wanted_.range;
  next_range_ = 0;
  folder_.reset();
  found_.clear();
  oldest_kept_ = {};
  newest_ = world_.machine.revision();
  page_ = {};
  bytes_ = asked_ = 0;
  world_.index.when_loaded(Revision(), guard([this] { find(); }));
}

void ChangesReading::find() {
  if (is_exchanged()) return start();
  const bool goes_on = wanted_.before && !wanted_.after.empty();
  Revision end = newest_.next();
  if (wanted_.before) end = std::min(end, goes_on ? wanted_.before.next() : wanted_.before);
  // Of a key, one change may have been on the last page.
  const Revision first = std::max(world_.machine.first_watchable(), wanted_.first);
  auto next = wanted_.folding ? find_folded()
                              : world_.machine.config().find_changes(rest_, std::max(first, oldest_kept_),
                                                                     end, world_.loop.slice(kLooksPerTurn),
                                                                     wanted_.most + 1 + goes_on, found_);
  if (!next && next_range_ < wanted_.further_ranges.size()) {
    rest_ = wanted_.further_ranges[next_range_++];
    next = rest_.begin;
  }
  if (!next && folder_) folder_->finish(found_);
  std::erase_if(found_, [&](const PastChange& change) {
    const bool was_on_last_page = goes_on && change.at == wanted_.before && change.key <= wanted_.after;
    return was_on_last_page || change.at < first || change.at >= end;
  });
  if (!next || found_.size() > 2 * wanted_.most) keep_newest();
  if (!next) {
    std::ranges::sort(found_, is_listed_before);
    const Revision oldest = found_.size() > wanted_.most ? found_.back().at : first;
    if (auto intact = world_.index.check_intact(oldest); !intact) return finish(fail(intact.error()));
    return fetch();
  }
  rest_.begin = *std::move(next);
  post([this] { find(); });
}

std::optional<std::string> ChangesReading::find_folded() {
  const state::Machine& machine = world_.machine;
  if (!folder_)
    folder_.emplace(std::max({machine.first_watchable(), machine.first_known_change(), wanted_.first}),
                    *wanted_.folding);
  // A key can add up to kBusyChanges changes.
  return machine.config().visit_rows(
      rest_, world_.loop.slice(kLooksPerTurn / 4),
      [this](const config::Row& row) { folder_->add(row, oldest_kept_, found_); });
}

/// One more than is wanted, to know whether there are more.
void ChangesReading::keep_newest() {
  if (found_.size() <= wanted_.most) return;
  std::ranges::nth_element(found_, found_.begin() + static_cast<std::ptrdiff_t>(wanted_.most),
                           is_listed_before);
  found_.resize(wanted_.most + 1);
  oldest_kept_ = found_.back().at;
}

void ChangesReading::fetch() {
  const std::size_t most = std::min(wanted_.most, found_.size());
  const bool is_full = bytes_ >= wanted_.most_bytes && !page_.changes.empty();
  if (asked_ == most || is_full) {
    page_.more = asked_ < found_.size();
    return finish_page();
  }
  const std::size_t room = bytes_ < wanted_.most_bytes ? wanted_.most_bytes - bytes_ : 0;
  const std::size_t end = std::min(most, asked_ + at_a_time(asked_, bytes_, room));
  const auto first = found_.begin() + static_cast<std::ptrdiff_t>(std::exchange(asked_, end));
  world_.finder.find({first, found_.begin() + static_cast<std::ptrdiff_t>(end)},
                     {wanted_.has_values, wanted_.has_values},
                     guard([this](Result<std::vector<Change>> changes) { take(std::move(changes)); }));
}

void ChangesReading::take(Result<std::vector<Change>> changes) {
  if (!changes) return finish(fail(std::move(changes.error())));
  if (is_exchanged()) return start();
  for (Change& change : *changes) {
    // It was compacted meanwhile, and so is all that is older, even if some of it was read before that.
    if (!change || change.revision() < world_.machine.first_watchable()) return finish_page();
    bytes_ += change.text_bytes();
    page_.changes.push_back(std::move(change));
  }
  fetch();
}

void ChangesReading::finish_page() {
  if (!folder_) return finish(std::move(page_));
  page_.folded.resize(page_.changes.size());
  std::vector<PastChange> oldest;
  for (std::size_t i = 0; i < page_.changes.size(); ++i) {
    const auto* const fold = folder_->fold_of(page_.changes[i].revision(), page_.changes[i].key());
    if (fold == nullptr) continue;
    page_.folded[i] = {fold->changes, fold->keys};
    oldest.push_back(fold->oldest);
  }
  world_.finder.find(std::move(oldest), {false, false},
                     guard([this](const Result<std::vector<Change>>& changes) {
                       if (!changes) return finish(fail(changes.error()));
                       auto change = changes->begin();
                       for (FoldedChanges& folded : page_.folded) {
                         if (folded.changes == 1) continue;
                         if (*change) folded.since = change->time();  // unless it was compacted meanwhile
                         ++change;
                       }
                       finish(std::move(page_));
                     }));
}

}  // namespace holdfast::node
