#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "config/config_table.h"
#include "node/ports/checkpoint_store.h"
#include "state/machine.h"

namespace holdfast::node {

/// The large values that are read from the disk. The other keys of a result may lack their values.
struct WantedValues {
  bool written = true;
  bool replaced = true;
};

/// Reads the wanted values of a change from `row`. Errors: kCorrupt.
Result<void> load_values(config::Change& change, WantedValues values, const HistoryRow& row);

/// Changes that are known to have been made, with what they replaced: from memory, or from the history's
/// packs, which are read on the store's thread.
class ChangeFinder {
 public:
  ChangeFinder(const state::Machine& machine, CheckpointStore& store) : machine_(machine), store_(store) {}

  /// `found`: in the order of `wanted`; one is none if it is not there any more, because the history was
  /// compacted or the machine exchanged meanwhile. It may run at once. Errors: kCorrupt.
  void find(std::vector<config::PastChange> wanted, WantedValues values,
            Callback<void(Result<std::vector<config::Change>>)> found);

 private:
  const state::Machine& machine_;
  CheckpointStore& store_;
};

Error ambiguous_time();

/// Finds the last change that was made at a time or earlier, by a binary search of the history's packs. The
/// times in the history go back only at a correction. Used by the store's thread.
class RevisionSearch {
 public:
  /// Among the changes that are not in memory.
  RevisionSearch(WallTime time, WallTime now, const state::Machine& machine);

  bool is_later(const config::Change& change) const;
  /// Records the earliest change so far for which is_later() is true.
  void found_later(const config::Change& change);
  bool is_ambiguous() const { return is_ambiguous_; }

  /// As CheckpointStore::Visit; begin with middle().
  Revision look_at(const HistoryRow& row);
  Revision middle() const {
    return first_ < end_ ? first_ + (end_.value() - first_.value()) / 2 : Revision();
  }
  /// None: all are later. Errors: kCorrupt; kInvalidArgument if the time is ambiguous.
  Result<std::optional<Revision>> result() const;

 private:
  const WallTime time_;
  const WallTime now_;  // zero: not known
  const state::WallCorrections corrections_;
  // What is not decided yet.
  Revision first_, end_;
  std::optional<Revision> found_;
  std::optional<Error> error_;
  bool is_ambiguous_ = false;
};

}  // namespace holdfast::node
