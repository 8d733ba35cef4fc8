#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rows.h"
#include "base/time.h"
#include "config/config_table.h"
#include "lease/lease_table.h"
#include "lock/lock_table.h"
#include "registry/catalog/catalog_table.h"
#include "registry/registry_table.h"
#include "state/command.h"
#include "state/epochs.h"
#include "state/feature_level.h"
#include "state/history.h"
#include "state/history_marks.h"
#include "state/reply.h"
#include "state/tables.h"

/// The replicated machine: applies committed commands to the tables. The same commands give the same
/// tables, replies and events on every member, whatever its clock, its hash seeds or its disk.
namespace holdfast::state {

/// What came of one command. `fresh` is false if it was answered from the session's window and changed
/// nothing.
struct Applied {
  Reply reply;
  Events events;  ///< all at one revision
  bool fresh = true;
  bool compare = false;  ///< it was CompareStates: the digest is to be told as of here
  /// Set if a newer version wrote the command: nothing was applied, and this member must not go on, for what
  /// it made of the rest would differ from the others' state.
  std::optional<Error> not_understood;
};

/// Passes rows to its argument until that fails. Can be called repeatedly. Thread: any.
using RowSource = std::function<Result<void>(const std::function<Result<void>(RowChange)>&)>;

class Machine {
 public:
  /// `supported`: the highest feature level that this member understands; lower only in tests.
  explicit Machine(std::uint16_t supported = kSupportedLevel);
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  /// Applies the command of the entry at `index`. Requires: index == applied().next().
  /// A command above the cluster's feature level is refused (kNotEnabled), by every member alike.
  /// A command that cannot be decoded is a bug or corruption that was let through: it ends the process.
  Applied apply(Index index, const Blob& command);
  /// Passes over an entry that is not a command.
  void skip(Index index);
  /// As skip(), for an entry that says who takes part, in whatever part. From level::kForgetsMembers on what
  /// others had announced is forgotten: members() and level_of() know only whom the entry names, until the
  /// next one announces itself.
  void apply_membership(Index index, const std::vector<MemberId>& everybody);

  // Read views.
  Index applied() const;
  Revision revision() const;
  /// Of the last change of the configuration; zero: there was none.
  Revision config_revision() const;
  /// The lowest revision that can still be watched from; older history was compacted.
  Revision first_watchable() const;
  /// The configuration can be read as it was then: all that was changed after it is known.
  bool is_readable(Revision at) const;
  /// The lowest revision for which that is so.
  Revision first_readable() const;
  /// The lowest revision of the history that the newest checkpoint needs, which is the one that freeze()
  /// began last, or that this machine was loaded from: one that can be watched from, or a change that the
  /// rows of the configuration may lack.
  Revision history_needed() const;
  /// How old and how large the history is.
  const HistoryMarks& history_marks() const;
  /// Its age and its size are limited unless options say otherwise. Not so in a cluster of the first release,
  /// which kept all.
  bool is_history_limited() const;
  /// When the backup was made that this is the state of, in Unix seconds; 0 if it is not one, or
  /// BeginRestored was applied. Nothing else may be proposed, and no linearizable read answered, before that
  /// is.
  std::uint64_t backup_made() const;
  /// Of the last command.
  ClusterTime time() const;
  WallTime wall_time() const;
  const lease::LeaseTable& leases() const;
  const config::ConfigTable& config() const;
  const registry::RegistryTable& registry() const;
  const catalog::CatalogTable& catalog() const;
  const lock::LockTable& locks() const;
  const auth::AuthTable& auth() const;
  /// For state/access.h, which looks at several.
  const Tables& tables() const;
  const History& history() const;
  /// Which leader made which revisions.
  const Epochs& epochs() const;
  const std::map<MemberId, MemberAddress, std::less<>>& members() const;
  /// What may be proposed: feature_level.h.
  std::uint16_t feature_level() const;
  /// The highest level that a member supports, as it announced; the first if it did not.
  std::uint16_t level_of(MemberId member) const;
  /// The outcome of that stamped command is known, and is what a repetition would be answered with.
  bool remembers(const Stamp& stamp) const;
  /// Rolls over every command, reply and event since the cluster began: equal on all members at the same
  /// index.
  std::uint64_t digest() const;

  // What leads from a revision to keys as they were then (config/config_table.h). It follows from the history
  // and is no part of a checkpoint: after loading one, the changes from first_known_change() up to its
  // revision are to be given, in order, while others are applied.

  /// The lowest revision whose changes are in the history with what they replaced.
  Revision first_known_change() const;
  void load_change(const config::PastChange& change);
  /// Changes below `first` need not be known any more.
  void keep_changes_from(Revision first);
  /// Forgets some of them, with a look at so many keys. Returns: true if there is more to do.
  bool trim_changes(std::size_t looks);

  // The checkpoint: rows as of freeze(), handed over in slices while commands go on being applied. Those of
  // the configuration are handed over before, as they are then, and may lag: config/stale_row_tracker.h.

  /// What a checkpoint does for them.
  enum class Walk {
    kUnderLoad,    ///< so much is written that checkpoints are due by that, not by time
    kAtIntervals,  ///< the machine is written to, and checkpoints are due by time
    kAtRest,       ///< nothing has changed for a while
    kLast,         ///< this checkpoint is the last: all of them, unless the stop would take long
    kAll,          ///< no row may depend on the stored history: it is damaged, or disk space is short
  };
  /// Begins to bring them up, or goes on with it, if that pays now.
  /// Returns: whether take_config_rows() has something to do.
  bool walk_config(Walk walk);
  /// Makes take_config_rows() also return the rows of about that many bytes of large values that were written
  /// below level::kLargeValues. Returns: whether there are any.
  bool migrate_values(std::size_t bytes);
  /// The next ones, at most about `most`; none at the end, and maybe before: is_walking_config() tells.
  std::vector<RowChange> take_config_rows(std::size_t most);
  bool is_walking_config() const;
  /// Returns: the index the checkpoint will stand at. Requires: the last frozen checkpoint was taken whole.
  /// No read needs the compacted changes below `first_read`: see History::reduce().
  Index freeze(Revision first_read = {});
  /// These rows, and the history, are all that was taken since the last durable checkpoint, and none of it
  /// was written. The next checkpoint makes up for that, but leaves the lagging rows to later checkpoints.
  void put_back(std::vector<RowChange> rows);
  /// At most about `most` changed rows; empty when all were taken.
  std::vector<RowChange> take_rows(std::size_t most);
  /// As take_rows, for the history.
  std::vector<HistoryPack> take_history(std::size_t most_packs);
  /// The frozen checkpoint is durable: the history in memory is to shrink to `keep_history_bytes` of what is
  /// in it.
  void checkpoint_durable(std::size_t keep_history_bytes);
  /// Does so by some of it. Returns: true if there is more to drop.
  bool trim_history();
  /// Rows changed since the last freeze(), and changes that the rows of the configuration lack.
  std::size_t rows_pending() const;

  /// The current state as the rows of a complete checkpoint that needs no history. Later commands do not
  /// affect the result. Keys and values are shared with this machine, and the other tables are copied.
  RowSource copy_rows() const;

  /// Builds a machine from a checkpoint: from its rows, in any order, then its history from history_wanted()
  /// on, in order, then finish_loading(); applied() is then the index that freeze() returned. No rows at all
  /// make the machine of a new cluster. Requires: nothing was applied yet. Errors: kCorrupt, naming the
  /// table; kNotEnabled, if a newer version wrote the image.
  Result<void> load(std::size_t table, const Row& row);
  /// The first revision that the rows may lack. Requires: all rows were given.
  Revision history_wanted() const;
  Result<void> load_history(const Blob& pack);
  /// `read_value` is called for the large values of the current keys.
  Result<void> finish_loading(const ValueReader& read_value = {});
  /// Exchanges all state: whoever refers to this machine sees the other's. What was read from either (tables,
  /// entries, iterators) is void.
  void swap(Machine& other) { impl_.swap(other.impl_); }

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::state
