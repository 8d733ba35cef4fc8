#include "config/config_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/right.h"
#include "base/seeded_bug.h"
#include "config/key_memory.h"

namespace holdfast::config {

namespace {

std::unexpected<Error> mismatch(std::string_view key, Revision expected, Revision present) {
  const std::string name = "key \"" + std::string(key) + "\" ";
  const std::string found =
      present ? "is at revision " + std::to_string(present.value()) : std::string("does not exist");
  const std::string wanted = expected ? "revision " + std::to_string(expected.value()) + " was expected"
                                      : std::string("it was expected not to exist");
  return fail(Errc::kRevisionMismatch, name + found + ", but " + wanted + "; read it again and retry",
              present);
}

template <typename Iterator>
std::size_t count_up_to(Iterator first, Iterator last, std::size_t most) {
  std::size_t count = 0;
  for (; first != last && count < most; ++first) ++count;
  return count;
}

}  // namespace

KeyRange KeyRange::one(std::string_view key) {
  KeyRange range{std::string(key), std::string(key.size() + 1, '\0')};
  key.copy(range.end.data(), key.size());
  return range;
}

KeyRange KeyRange::prefix(std::string_view text) { return {std::string(text), end_of_prefix(text)}; }

bool KeyRange::contains(std::string_view key) const { return key >= begin && (end.empty() || key < end); }

bool KeyRange::is_one_key() const {
  return end.size() == begin.size() + 1 && end.back() == '\0' && end.starts_with(begin);
}

Result<std::size_t> ConfigTable::put(const Put& put, const Moment& now, std::vector<Change>& changes) {
  const auto row = row_of(put.key);
  const bool exists = row != rows_.end();
  const Revision present = exists ? row->second.now.mod_revision() : Revision();
  const bool ignored = HOLDFAST_SEEDED_BUG(compare_and_swap_without_comparing);
  if (put.expected && *put.expected != present && !ignored) return mismatch(put.key, *put.expected, present);

  write(row, put, exists ? row->second.now.extras() : KeyValue::Extras{}, now, changes);
  return std::size_t{1};
}

void ConfigTable::put(const Put& put, const KeyValue::Extras& extras, const Moment& now,
                      std::vector<Change>& changes) {
  write(row_of(put.key), put, extras, now, changes);
}

void ConfigTable::write(Table::iterator row, const Put& put, const KeyValue::Extras& extras,
                        const Moment& now, std::vector<Change>& changes) {
  const bool exists = row != rows_.end();
  const LeaseId lease_before = exists ? row->second.now.lease() : LeaseId();
  if (lease_before != put.lease) {
    detach(lease_before, put.key);
    attach(put.lease, put.key);
  }
  KeyValue::Numbers numbers{now.revision, now.revision, 1, put.lease, now.time};
  if (exists && !HOLDFAST_SEEDED_BUG(put_forgets_when_the_key_was_created)) {
    numbers.create_revision = row->second.now.create_revision();
    numbers.version = row->second.now.version() + 1;
  }
  stale_rows_.changed(put.key.size() + put.value.size());
  const ValueId id = now.has_value_ids && put.value.size() >= kLargeValueBytes ? ++last_value_id_ : 0;
  KeyValue next = KeyValue::put(put.key, put.value.view(), numbers, now.user, extras, id);
  if (exists) {
    remember(row->second, next);
    changes.emplace_back(next, replace(row->second, next));
  } else {
    insert(next);
    changes.emplace_back(std::move(next));
  }
}

Result<std::size_t> ConfigTable::remove(const Delete& remove, const Moment& now,
                                        std::vector<Change>& changes) {
  if (remove.expected) {
    if (!remove.range.is_one_key()) {
      return fail(Errc::kInvalidArgument,
                  "an expected revision can be used only with one key, not with a range");
    }
    const KeyValue* const row = find(remove.range.begin);
    const Revision present = row ? row->mod_revision() : Revision();
    if (*remove.expected != present) return mismatch(remove.range.begin, *remove.expected, present);
  }
  auto [first, last] = range(remove.range);
  const std::size_t most = remove.most.value_or(rows_.size());
  if (!remove.partial && count_up_to(first, last, most + 1) > most) {
    return fail(Errc::kLimitExceeded, "the range exceeds the limit of " + std::to_string(most) +
                                          " keys per delete request; delete it in smaller ranges");
  }
  std::size_t count = 0;
  while (first != last && count < most) {
    first = erase(first, now, changes);
    ++count;
  }
  return count;
}

std::size_t ConfigTable::end_lease(LeaseId lease, std::size_t most, const Moment& now,
                                   std::vector<Change>& changes) {
  std::size_t count = 0;
  for (auto keys = by_lease_.find(lease); count < most && keys != by_lease_.end();
       keys = by_lease_.find(lease)) {
    const auto row = row_of(*keys->second.begin());
    INVARIANT(row != rows_.end(), "a lease lists a key that does not exist");
    erase(row, now, changes);
    ++count;
  }
  return count;
}

ConfigTable::Table::iterator ConfigTable::row_of(std::string_view key) {
  const Table::iterator* const row = index_.find(key);
  return row != nullptr ? *row : rows_.end();
}

ConfigTable::Table::const_iterator ConfigTable::row_of(std::string_view key) const {
  const Table::iterator* const row = index_.find(key);
  return row != nullptr ? Table::const_iterator(*row) : rows_.end();
}

const KeyValue* ConfigTable::find(std::string_view key) const {
  const auto row = row_of(key);
  return row == rows_.end() ? nullptr : &row->second.now;
}

std::pair<ConfigTable::Table::const_iterator, ConfigTable::Table::const_iterator> ConfigTable::range(
    const KeyRange& range) const {
  if (range.is_one_key()) {
    const auto row = row_of(range.begin);
    return {row, row == rows_.end() ? row : std::next(row)};
  }
  if (!range.end.empty() && range.end <= range.begin) return {rows_.end(), rows_.end()};
  return {rows_.lower_bound(range.begin), range.end.empty() ? rows_.end() : rows_.lower_bound(range.end)};
}

std::size_t ConfigTable::count(const KeyRange& keys) const {
  const auto [first, last] = range(keys);
  return counts_.between(rows_, first, last);
}

const std::set<std::string, std::less<>>* ConfigTable::attached_to(LeaseId lease) const {
  const auto found = by_lease_.find(lease);
  return found == by_lease_.end() ? nullptr : &found->second;
}

void ConfigTable::load(KeyValue row) {
  attach(row.lease(), row.key());
  insert(std::move(row));
}

void ConfigTable::loaded(Revision through, Revision checkpoint) { stale_rows_.loaded(through, checkpoint); }

void ConfigTable::redone() { stale_rows_.redone(redone_); }

void ConfigTable::redo(std::span<const Change> changes) {
  redone_ += changes.size();
  for (const Change& change : changes) redo(change);
}

void ConfigTable::redo_deletions(const KeyRange& keys, Revision through) {
  for (auto [row, end] = range(keys); row != end;)
    redo(Change(KeyValue::deletion(row++->first, through.next())));
}

/// That there was a change is known from load_change().
void ConfigTable::redo(const Change& change) {
  const auto row = row_of(change.key());
  const bool exists = row != rows_.end();
  if (exists && row->second.now.mod_revision() >= change.revision()) return;
  if (exists) detach(row->second.now.lease(), change.key());
  if (change.is_put()) {
    stale_rows_.changed(change.key().size() + change.value().size());
    if (exists) {
      replace(row->second, change);
    } else {
      insert(change);
    }
    attach(change.lease(), change.key());
  } else if (exists) {
    stale_rows_.erased(row->second.now);
    remove_live(row->second.now);
    history_bytes_ -= memory_bytes(row->second.history);
    counts_.erasing(row);
    index_.erasing(row);
    rows_.erase(row);
  }
}

void ConfigTable::add_live(const KeyValue& key) {
  meter_.add(key.key(), memory_bytes(key));
  uncounted_bytes_ += uncounted_bytes(key);
  if (is_unmigrated(key)) ++unmigrated_;
  if (key.has_extras()) index_holder(key, true);
}

void ConfigTable::remove_live(const KeyValue& key) {
  meter_.remove(key.key(), memory_bytes(key));
  uncounted_bytes_ -= uncounted_bytes(key);
  if (is_unmigrated(key)) --unmigrated_;
  if (key.has_extras()) index_holder(key, false);
}

KeyValue ConfigTable::replace(Row& row, const KeyValue& next) {
  remove_live(row.now);
  add_live(next);
  return std::exchange(row.now, next);
}

void ConfigTable::insert(KeyValue row) {
  add_live(row);
  // What is loaded comes in the order of its keys.
  Table::iterator at;
  if (auto deleted = deleted_.empty() ? Table::node_type() : deleted_.extract(std::string(row.key()))) {
    history_bytes_ -= memory_bytes(deleted.mapped().now);
    remember(deleted.mapped(), row);
    deleted.mapped().now = std::move(row);
    at = rows_.insert(std::move(deleted)).position;
  } else {
    std::string key(row.key());  // before the row is moved: arguments have no order
    at = rows_.emplace_hint(rows_.end(), std::move(key), Row{std::move(row), {}});
  }
  counts_.inserted(at);
  index_.inserted(at);
}

ConfigTable::Table::const_iterator ConfigTable::erase(Table::const_iterator row, const Moment& now,
                                                      std::vector<Change>& changes) {
  const bool can_expire = row->second.now.lease() || row->second.now.extras().holder;
  KeyValue deletion =
      KeyValue::deletion(row->first, now.revision, now.time, now.user, can_expire ? now.deletion_cause : 0);
  stale_rows_.erased(row->second.now);
  remove_live(row->second.now);
  history_bytes_ += memory_bytes(deletion);
  detach(row->second.now.lease(), row->first);
  counts_.erasing(row);
  index_.erasing(row);
  const auto next = std::next(row);
  auto deleted = rows_.extract(row);
  remember(deleted.mapped(), deletion);
  changes.emplace_back(deletion, std::exchange(deleted.mapped().now, deletion));
  deleted_.insert(std::move(deleted));
  return next;
}

const std::set<std::string, std::less<>>* ConfigTable::held_by(LeaseId session) const {
  const auto found = by_holder_.find(session);
  return found == by_holder_.end() ? nullptr : &found->second;
}

void ConfigTable::index_holder(const KeyValue& key, bool is_added) {
  const LeaseId holder = key.extras().holder;
  if (!holder) return;
  auto& keys = by_holder_[holder];
  if (is_added) {
    keys.emplace(key.key());
  } else {
    keys.erase(std::string(key.key()));
  }
  if (keys.empty()) by_holder_.erase(holder);
}

void ConfigTable::attach(LeaseId lease, std::string_view key) {
  if (lease) by_lease_[lease].emplace(key);
}

void ConfigTable::detach(LeaseId lease, std::string_view key) {
  if (!lease) return;
  const auto keys = by_lease_.find(lease);
  INVARIANT(keys != by_lease_.end(), "a key outlived the list of its lease");
  keys->second.erase(keys->second.find(key));
  if (keys->second.empty()) by_lease_.erase(keys);
}

}  // namespace holdfast::config
