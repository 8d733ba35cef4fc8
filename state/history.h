#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/large_value.h"
#include "base/result.h"
#include "config/config_table.h"
#include "lock/lock_table.h"
#include "registry/catalog/records.h"
#include "registry/registry_table.h"

/// Every change of the configuration, in order of revision. The newest part is in memory, at least down to
/// the last durable checkpoint; the rest is in the checkpoint's history table, packed. Together they are
/// without a gap.
namespace holdfast::state {

/// The changes of one command, which watchers receive. Each kind is in the order in which it happened. The
/// kinds are separate because a command can change a million keys, and the other changes are far larger.
struct Events {
  std::vector<config::Change> keys;
  std::vector<registry::Change> instances;
  std::vector<lock::Change> claims;
  std::vector<catalog::Change> topics;

  std::size_t size() const { return keys.size() + instances.size() + claims.size() + topics.size(); }
  bool empty() const { return keys.empty() && instances.empty() && claims.empty() && topics.empty(); }
};

/// The deletions that stand for a range of keys: the position of each in its pack, and the end of its range.
using RangeEnds = std::map<std::size_t, std::string>;

/// A few hundred changes in one durable row. A revision's changes are never split over two packs.
struct HistoryPack {
  Revision first;  ///< of its first change
  Revision last;   ///< of its last change
  std::vector<config::Change> changes;
  std::vector<LargeValue> values = {};  ///< that the changes have written
  std::vector<ReplacedValue> replaced = {};
  RangeEnds range_ends = {};  ///< see History::reduce()
};

/// Returns: schema/snapshot.capnp, HistoryPack, with only the IDs of large values. Thread: any.
Blob encode_history(const std::vector<config::Change>& changes, const RangeEnds& range_ends = {});
/// Returns: the changes of the keys in `range`. They lack their large values, as do the results of the
/// functions below. Errors: kCorrupt.
Result<std::vector<config::Change>> decode_history(const Blob& pack, const config::KeyRange& range = {});
/// Completes a key that lacks its value. Does nothing for any other key. Errors: those of `read`.
Result<void> load_value(config::KeyValue& key, const ValueReader& read);
/// As decode_history(), but without the replaced values, which can be as large as the whole state.
Result<std::vector<config::Change>> decode_new_values(const Blob& pack);
/// The ranges whose keys must be deleted after the pack's changes are redone. Errors: kCorrupt.
Result<std::vector<config::KeyRange>> decode_deleted_ranges(const Blob& pack);

/// Returns: the change of that key at that revision; null if there is none among them. `first`: of those that
/// are not below it. Cost: deletions of a range are in the order of their keys; other commands make few
/// changes.
template <typename Iterator>
auto find_change(Iterator first, Iterator end, Revision at, std::string_view key) -> decltype(&*first) {
  const auto last = std::upper_bound(
      first, end, at, [](Revision revision, const auto& change) { return revision < change.revision(); });
  const auto sorted = std::lower_bound(
      first, last, key, [](const auto& change, std::string_view wanted) { return change.key() < wanted; });
  if (sorted != last && sorted->key() == key) return &*sorted;
  const auto found = std::find_if(first, last, [key](const auto& change) { return change.key() == key; });
  return found == last ? nullptr : &*found;
}

/// Reads single changes out of a pack: those of `wanted`, which are in order of revision. One that is not
/// there is none. Thread: any. Errors: kCorrupt.
Result<std::vector<config::Change>> pick_history(const Blob& pack,
                                                 std::span<const config::PastChange> wanted);
/// What there is in a pack, without the values. Thread: any. Errors: kCorrupt.
Result<std::vector<config::PastChange>> list_history(const Blob& pack);

class History {
 public:
  using Changes = std::deque<config::Change>;

  void append(config::Change change);
  /// A change at that revision replaces a large value. Unlike Change::before, this record is always kept.
  void add_replaced(Revision at, ReplacedValue value) { replaced_.emplace_back(at, value); }
  /// Changes with revision >= `from` that are in memory, in order. Requires: from >= first_in_memory().
  /// Returns: an iterator range, valid until the next append or drop.
  std::pair<Changes::const_iterator, Changes::const_iterator> since(Revision from) const;
  /// Every change at or above this revision is in memory; what is below must be read from the image.
  Revision first_in_memory() const { return first_in_memory_; }
  /// The change of that key at that revision; null if there is none. Requires: at >= first_in_memory().
  const config::Change* find(Revision at, std::string_view key) const;
  /// Starts an empty history whose changes below `first` are all in the image.
  void start_at(Revision first);

  /// The size of the changes that must stay in memory until a checkpoint that contains them is durable.
  std::size_t unsaved_bytes() const { return frozen_bytes_ + fresh_bytes_; }

  /// What a checkpoint has to write: everything appended since the last freeze().
  void freeze();
  /// No read needs the frozen changes below `first_read`, so take() returns only what lagging rows need of
  /// them: the puts that are current, and the deletions of keys that are absent. With `merges`, one range
  /// stands for adjacent deletions. Requires: `table` has not changed since freeze().
  /// Ref: docs/internals/formats/image.md#reduced-packs
  void reduce(Revision first_read, const config::ConfigTable& table, bool merges);
  /// The packs that were taken since the last durable checkpoint were not written.
  void unfreeze();
  /// Next packs of the frozen part, at most `most_packs`; empty when all were taken.
  std::vector<HistoryPack> take(std::size_t most_packs);
  /// The checkpoint with the frozen part is durable: memory is to keep about the newest `keep_bytes` of what
  /// is durable. The rest is dropped in small steps, by trim() and in later appends, so that no call is long.
  void checkpoint_durable(std::size_t keep_bytes);
  /// Drops some of it. Returns: true if there is more.
  bool trim();

 private:
  HistoryPack next_pack();
  void drop(std::size_t most);
  bool keeps_too_much() const { return durable_end_ > 0 && durable_bytes_ > keep_bytes_; }

  Changes changes_;
  std::deque<std::pair<Revision, ReplacedValue>> replaced_;  // until they are in a durable checkpoint
  std::size_t replaced_taken_ = 0;
  std::deque<HistoryPack> reduced_;  // take() returns these first
  Revision first_in_memory_{1};
  // Positions in changes_: [0, durable_end_) is in a durable checkpoint, [frozen_begin_, frozen_end_) is
  // still to be taken for the next one, and what is behind frozen_end_ belongs to the one after it.
  std::size_t durable_end_ = 0;
  std::size_t frozen_begin_ = 0;
  std::size_t frozen_end_ = 0;
  // Sizes of [0, durable_end_), [durable_end_, frozen_end_) and of the rest.
  std::size_t durable_bytes_ = 0;
  std::size_t frozen_bytes_ = 0;
  std::size_t fresh_bytes_ = 0;
  std::size_t keep_bytes_ = 0;
};

}  // namespace holdfast::state
