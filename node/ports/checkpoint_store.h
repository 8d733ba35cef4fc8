#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/blob.h"
#include "base/callback.h"
#include "base/ids.h"
#include "base/large_value.h"
#include "base/result.h"
#include "base/rows.h"

namespace holdfast::node {

/// A row of the history table; `changes` is opaque to the store.
struct HistoryRow {
  Revision first;
  Revision last;
  Blob changes;
  ValueReader values = {};  ///< for the large values that the changes refer to; only during a Visit

  /// The store cannot read these revisions.
  bool is_damaged() const { return changes.empty(); }
};

inline Error damaged_history(Revision at) {
  return {Errc::kCorrupt, "the key history at revision " + std::to_string(at.value()) +
                              " is damaged on this member; use another member, or a later revision"};
}

/// One that is to be written. Its bytes are made where they are written, on the store's thread: they need not
/// exist for a whole checkpoint at once.
struct HistoryPack {
  Revision first;
  Revision last;
  std::function<Blob()> changes;
  std::vector<LargeValue> values = {};       ///< that the changes have written
  std::vector<ReplacedValue> replaced = {};  ///< removed when this pack is removed

  HistoryRow row() const { return {first, last, changes()}; }
};

/// Where the checkpoint of the replicated state is kept. As with the log, a failed write ends the process.
class CheckpointStore {
 public:
  virtual ~CheckpointStore() = default;
  /// A slice of the next image. Slices gather in one open transaction...
  virtual void write(std::vector<RowChange> rows, std::vector<HistoryPack> history) = 0;
  /// ...that this commits, together with the index it stands at.
  /// Durability: `durable` runs on the loop once the checkpoint survives power loss.
  virtual void commit(Index applied, Callback<void()> durable) = 0;
  /// Reads history rows with last >= `from`, in order, at most about `most_bytes` of them (at least one, if
  /// any). `result` runs on the loop. Rows of a checkpoint not yet committed are not seen.
  virtual void read_history(Revision from, std::size_t most_bytes,
                            Callback<void(std::vector<HistoryRow>)> result) = 0;
  /// Looks at a pack of the history, which must not be kept. Returns: the next revision wanted, which is
  /// above row.last; zero if there is none.
  using Visit = std::function<Revision(const HistoryRow& row)>;
  /// Calls `visit` with the pack that has the first change at or after `from`, then with those that it asks
  /// for. `done` runs on the loop, also if the history ended before. `visit` may run on the store's thread;
  /// here it is for stores that have none.
  virtual void visit_history(Revision from, Visit visit, Callback<void()> done) {
    read_history(from, 1,
                 [this, from, visit = std::move(visit),
                  done = std::move(done)](const std::vector<HistoryRow>& rows) mutable {
                   Revision wanted = from;
                   for (const HistoryRow& row : rows) {
                     if (wanted && row.last >= wanted) wanted = visit(row);
                   }
                   if (rows.empty() || !wanted) return done();
                   visit_history(wanted, std::move(visit), std::move(done));
                 });
  }
  /// No checkpoint that a start could find needs history below `first` any more: it may go, at leisure. What
  /// is below the row that holds `first` is not read again.
  virtual void drop_history(Revision first) = 0;

  /// What can be written before disk space is low, and the size of the checkpoint. Both may be a second old.
  virtual std::uint64_t room_bytes() const { return UINT64_MAX; }
  virtual std::uint64_t size_bytes() const { return 0; }
  /// With unused pages: the size of a snapshot.
  virtual std::uint64_t file_bytes() const { return size_bytes(); }
  /// The claim of a checkpoint to the disk space that is kept for the log.
  enum class Priority {
    kLow,     ///< none
    kNormal,  ///< only if the checkpoint is small
    kHigh,    ///< the checkpoint frees space, so it may also use the reserve
  };
  /// Applies until the next commit is durable or withdrawn.
  virtual void set_priority(Priority /*priority*/) {}
  /// A checkpoint does not fit on the disk. The store keeps retrying it.
  virtual bool is_stalled() const { return false; }
  /// If the last commit is still stalled, drops its slices and passes their rows to `withdrawn`, on the loop.
  /// Either `withdrawn` or the commit's `durable` runs, never both.
  virtual void withdraw(Callback<void(std::vector<RowChange>)> /*withdrawn*/) {}

  /// Whether part of the stored checkpoint is known to be unreadable.
  virtual bool is_damaged() const { return false; }
  /// A write has needed a damaged page. No commit becomes durable until a snapshot replaces the checkpoint.
  virtual bool is_unwritable() const { return false; }
};

}  // namespace holdfast::node
