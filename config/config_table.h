#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/memory_meter.h"
#include "base/result.h"
#include "config/key_value.h"
#include "config/rows.h"
#include "config/stale_row_tracker.h"

/// The watchable configuration: an ordered map of bytes to bytes with revisions, and what leads to its past:
/// for each key the revisions at which it was changed. The old values themselves are in the history, with the
/// changes that replaced them (state/history.h).
namespace holdfast::config {

/// Keys in [begin, end). An empty `end` means "to the last key".
struct KeyRange {
  std::string begin;
  std::string end;
  static KeyRange one(std::string_view key);      ///< exactly this key
  static KeyRange prefix(std::string_view text);  ///< every key that starts with it; empty text: every key
  bool contains(std::string_view key) const;
  bool is_one_key() const;
  friend bool operator==(const KeyRange&, const KeyRange&) = default;
};

struct Put {
  std::string key;
  Blob value;
  LeaseId lease;  ///< none if zero; the caller has checked that it is live
  /// If set, the key's mod_revision must be this one; zero means: the key must not exist.
  std::optional<Revision> expected;
};

struct Delete {
  KeyRange range;
  std::optional<Revision> expected;  ///< one key only
  /// What it may remove at most. Beyond that it removes the first so many if it is `partial`, else nothing.
  std::optional<std::size_t> most = {};
  bool partial = false;
};

/// A key as it was at a revision.
struct PastKey {
  std::string key;
  KeyValue value;        ///< if it is still the present one
  Revision replaced_at;  ///< else: the change of that revision replaced what is wanted
};

/// A change that is known to have been made.
struct PastChange {
  std::string key;
  Revision at;
  bool existed = false;  ///< the key was there before it

  friend bool operator==(const PastChange&, const PastChange&) = default;
};

class ConfigTable {
 public:
  using Table = Rows;

  /// A row with a larger value may not fit into its page, and would take a whole page for the remainder.
  static constexpr std::size_t kLargeValueBytes = 768;

  ConfigTable() = default;
  ConfigTable(const ConfigTable&) = delete;
  ConfigTable& operator=(const ConfigTable&) = delete;

  /// Both fill `changes` with what a watcher is to hear, all at one revision, and return how many keys
  /// changed.
  /// Errors: kRevisionMismatch, with the key's present mod_revision (zero if missing); kInvalidArgument for a
  /// range of keys with an expected revision; then nothing changed.
  Result<std::size_t> put(const Put& put, const Moment& now, std::vector<Change>& changes);
  Result<std::size_t> remove(const Delete& remove, const Moment& now, std::vector<Change>& changes);
  /// An unconditional put that also replaces the key's extras, which the other put keeps.
  void put(const Put& put, const KeyValue::Extras& extras, const Moment& now, std::vector<Change>& changes);
  /// Removes at most `most` keys attached to the lease. Returns: how many it removed.
  std::size_t end_lease(LeaseId lease, std::size_t most, const Moment& now, std::vector<Change>& changes);

  /// Returns: null if there is none. Valid until the key's next change.
  const KeyValue* find(std::string_view key) const;
  const Table& all() const { return rows_; }
  std::pair<Table::const_iterator, Table::const_iterator> range(const KeyRange& range) const;
  /// Keys in the range. Cost: of a million, some thousand steps.
  std::size_t count(const KeyRange& range) const;
  /// Keys attached to the lease, in order; null if none, never empty.
  const std::set<std::string, std::less<>>* attached_to(LeaseId lease) const;
  const std::map<LeaseId, std::set<std::string, std::less<>>>& by_lease() const { return by_lease_; }

  /// The same for the keys that a session holds: KeyValue::Extras::holder.
  const std::set<std::string, std::less<>>* held_by(LeaseId session) const;
  /// The estimated memory of the live keys.
  std::size_t key_memory_bytes() const { return meter_.total(); }
  const MemoryMeter& meter() const { return meter_; }
  MemoryMeter& meter() { return meter_; }
  /// What that estimate leaves out: see uncounted_bytes().
  std::size_t uncounted_memory_bytes() const { return uncounted_bytes_; }
  /// The estimated memory that compaction can free: the rows of deleted keys and the index of past changes.
  std::size_t history_memory_bytes() const { return history_bytes_; }

  // The past (config_past.cc): keys as they were at a revision, from keep_history_from() on. Each goes
  // through the keys of a range, deleted ones too, at most `looks` of them, and returns where to go on; none
  // at the range's end.

  std::optional<std::string> visit_rows(const KeyRange& range, std::size_t looks,
                                        const std::function<void(const Row&)>& visit) const;
  /// Adds the keys that existed at `at`, until there are `most` in `found`.
  std::optional<std::string> find_at(const KeyRange& range, Revision at, std::size_t looks, std::size_t most,
                                     std::vector<PastKey>& found) const;
  std::optional<std::string> count_at(const KeyRange& range, Revision at, std::size_t looks,
                                      std::uint64_t& count) const;
  /// Adds the changes from `first` on and below `before`, of each key the newest `most`.
  std::optional<std::string> find_changes(const KeyRange& range, Revision first, Revision before,
                                          std::size_t looks, std::size_t most,
                                          std::vector<PastChange>& found) const;
  /// Lowers `next` to the revision of the first change at or after `from`.
  std::optional<std::string> find_next_change(const KeyRange& range, Revision from, std::size_t looks,
                                              Revision& next) const;

  /// Changes below `first` need not be known any more.
  void keep_history_from(Revision first);
  /// Forgets some of them, with a look at so many keys. Returns: true if there is more to do.
  bool trim_history(std::size_t looks);
  /// A change that was made before this table was loaded. They come in order, while others are made.
  void load_change(const PastChange& change);

  // The checkpoint, whose rows may lag.
  const StaleRowTracker& stale_rows() const { return stale_rows_; }
  StaleRowTracker& stale_rows() { return stale_rows_; }
  std::vector<StaleRowTracker::Taken> take_rows(std::size_t most) { return stale_rows_.take(rows_, most); }
  /// Nothing but load() is called until loaded() was.
  void load(KeyValue row);
  /// As StaleRowTracker::loaded().
  void loaded(Revision through, Revision checkpoint);
  /// Makes changes that the loaded rows may lack, or may have.
  void redo(std::span<const Change> changes);
  /// As redo(), for a deletion of every key in the range that was last changed at or before `through`.
  void redo_deletions(const KeyRange& keys, Revision through);
  /// There are no more of them.
  void redone();

  // Large values (config_values.cc).

  ValueId last_value_id() const { return last_value_id_; }
  /// After redone(): reads the large values of the current keys. Errors: those of `read`; kCorrupt.
  Result<void> load_values(ValueId last_id, const ValueReader& read);
  /// Some large values were written without an ID, so the checkpoint stores them with their keys.
  bool has_values_to_migrate() const { return unmigrated_ > 0; }
  /// Gives IDs to the next of these values, up to about `most_bytes`. Returns: their keys, which the next
  /// checkpoint must contain. The result can be empty although values remain.
  std::vector<KeyValue> migrate_values(std::size_t most_bytes);

 private:
  Table::iterator row_of(std::string_view key);
  Table::const_iterator row_of(std::string_view key) const;
  Table::const_iterator erase(Table::const_iterator row, const Moment& now, std::vector<Change>& changes);
  void redo(const Change& change);
  void write(Table::iterator row, const Put& put, const KeyValue::Extras& extras, const Moment& now,
             std::vector<Change>& changes);
  /// Adds the key to by_holder_, or removes it. Requires: key.has_extras().
  void index_holder(const KeyValue& key, bool is_added);
  static bool is_unmigrated(const KeyValue& key) {
    return key.text_bytes() >= kLargeValueBytes && key.value().size() >= kLargeValueBytes &&
           key.value_id() == 0;
  }
  /// Update the totals and by_holder_ for a key that becomes live, or is about to be replaced or removed.
  void add_live(const KeyValue& key);
  void remove_live(const KeyValue& key);
  /// Requires: there is no such key.
  void insert(KeyValue row);
  /// Changes the value of a live key. Returns: the previous value.
  KeyValue replace(Row& row, const KeyValue& next);
  /// `row` is about to become `next`.
  void remember(Row& row, const KeyValue& next);
  void attach(LeaseId lease, std::string_view key);
  void detach(LeaseId lease, std::string_view key);

  Table rows_;
  RowCounts counts_;  // of rows_
  RowIndex index_;    // likewise
  Table deleted_;     // keys whose versions may still be read, and that are not in rows_
  Revision keep_from_{1};
  // Where trim_history() goes on; none: it has nothing to do there.
  std::optional<std::string> trim_next_;
  std::optional<std::string> trim_next_deleted_;
  std::map<LeaseId, std::set<std::string, std::less<>>> by_lease_;
  std::map<LeaseId, std::set<std::string, std::less<>>> by_holder_;
  StaleRowTracker stale_rows_;
  std::size_t redone_ = 0;  // changes, when it was loaded
  MemoryMeter meter_;       // of the live keys
  std::size_t uncounted_bytes_ = 0;
  std::size_t history_bytes_ = 0;
  ValueId last_value_id_ = 0;
  std::size_t unmigrated_ = 0;  // live keys
  std::string migrate_next_;
};

}  // namespace holdfast::config
