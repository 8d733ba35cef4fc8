#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/rows.h"
#include "node/ports/checkpoint_store.h"
#include "storage/checkpoint/checkpoint_digests.h"
#include "storage/checkpoint/checkpoint_table.h"
#include "storage/checkpoint/history_table.h"
#include "storage/checkpoint/large_value_table.h"
#include "storage/sqlite/database.h"
#include "storage/sqlite/erasure.h"

namespace holdfast::storage {

/// What marks a file as a checkpoint, and the format of a new one: DO NOT CHANGE THE NUMBER
/// (docs/internals/formats/log.md).
inline constexpr std::int32_t kCheckpointId = 0x4866496d;  // "HfIm"
inline constexpr int kCheckpointVersion = 2;

/// Where a checkpoint stands.
struct CheckpointState {
  Index applied;          ///< the entry up to which the log is in the checkpoint; zero for a new one
  Revision last_history;  ///< last revision of the history table; zero if it is empty
};

/// A checkpoint of so many bytes is rewritten in some 200 ms, and in memory.
constexpr std::uint64_t kMostRewrittenBytes = 32 << 20;

/// What a checkpoint's file holds, with what is in its write-ahead log.
struct CheckpointSpace {
  std::uint64_t bytes = 0;
  std::uint64_t unused_bytes = 0;  ///< of them, in pages that hold nothing
  bool has_traces = false;         ///< what was deleted may still be read in them
  bool can_shrink = false;         ///< they can be given back

  std::uint64_t used_bytes() const { return bytes - unused_bytes; }
};

/// Whether a checkpoint must be of this data directory already.
enum class Ownership {
  kExpected,
  kTakenOver,  ///< received from another member: it is this directory's from now on
};

/// The durable checkpoint of the replicated state: one plain table for each description, the history, and the
/// index at which they stand, in one SQLite database. Layout and crash story: docs/internals/formats/log.md;
/// the tables: docs/internals/formats/image.md. Thread: one at a time. Every call may throw StorageFailure;
/// after that the object is not to be used again, except that abandon() may follow DiskFull, and that damage
/// which a read finds leaves the rest usable.
class CheckpointDatabase {
 public:
  /// Opens or creates. A checkpoint of another data directory (`data_id`) or with other tables is refused.
  CheckpointDatabase(const Location& location, const std::vector<TableDescription>& tables,
                     const std::string& data_id, Ownership ownership = Ownership::kExpected);
  /// Opens a checkpoint with Access::kImmutable. Only state(), load(), load_history() and read_value() may be
  /// called.
  CheckpointDatabase(const Location& location, const std::vector<TableDescription>& tables);
  ~CheckpointDatabase();
  CheckpointDatabase(const CheckpointDatabase&) = delete;
  CheckpointDatabase& operator=(const CheckpointDatabase&) = delete;

  CheckpointState state() const { return {committed_.applied, committed_.last_history}; }
  /// In all tables but the history.
  std::uint64_t rows() const;
  /// Gives every row of every table, in the order of the primary key, until `take` fails; in the end the
  /// tables must be what their digests say. Its time does not depend on the history.
  /// Errors: those of `take`; kCorrupt, naming the table.
  Result<void> load(const std::function<Result<void>(std::size_t table, const Row& row)>& take);
  /// Gives every row of the history with last >= `from`, in order, until `take` fails.
  Result<void> load_history(Revision from,
                            const std::function<Result<void>(const node::HistoryRow& row)>& take);

  /// As CheckpointTable::read_range(), including the changes of the open transaction.
  std::vector<Row> read_range(std::size_t table, const Row& begin, const Row& end, std::size_t most) {
    return tables_[table]->read_range(begin, end, most);
  }
  /// Errors: kCorrupt.
  Result<Blob> read_value(ValueId id);
  /// Checks every large value against its checksum, until `may_continue` returns false. Throws: as verify().
  void verify_values(const std::function<bool()>& may_continue);

  /// A slice of the next checkpoint, within a transaction that commit() ends.
  /// Returns: the bytes of its history, including the large values.
  std::uint64_t write(const std::vector<RowChange>& rows, const std::vector<node::HistoryPack>& history);
  /// As drop_history(), but within the transaction. Later slices then reuse the freed pages, so that each
  /// page is written once instead of twice. Returns: the bytes removed.
  std::uint64_t drop_history_in_transaction(Revision first, std::size_t most_bytes);
  /// Durability: the checkpoint survives power loss when this returns.
  void commit(Index applied);
  bool in_transaction() const { return transaction_ != nullptr; }
  /// Drops a transaction that was not committed.
  void abandon();

  /// As node::CheckpointStore::read_history; also between the slices of a checkpoint, whose rows it does not
  /// show. Checks what it reads.
  std::vector<node::HistoryRow> read_history(Revision from, std::size_t most_bytes) {
    return history_->read(from, committed_.last_history, most_bytes);
  }

  /// Stands in for the pack at which read_history() has found damage.
  node::HistoryRow damaged_pack(Revision from) {
    return {from, history_->end_of_damage(from, committed_.last_history), {}};
  }

  /// Continues to check all rows and the whole history against their checksums, also within a transaction.
  /// Returns: true at the end. Throws: StorageFailure with kCorrupt.
  bool verify(std::size_t most_bytes);
  void restart_verification() { verified_ = {}; }
  /// Checks the pages and the free list, in one step. Throws: as verify().
  void verify_structure();

  // Between two checkpoints, each in a transaction of its own that is durable when they return.

  /// Removes about `most_bytes` of the packs that end below `first`, or else of the large values that removed
  /// packs have replaced. Returns: false if there was nothing to remove.
  bool drop_history(Revision first, std::size_t most_bytes);
  std::uint64_t history_below(Revision first) {
    return history_->bytes_below(first) + values_->replaced_bytes_below(first);
  }
  /// Gives the file system back what is unused, so much at most. Requires: space().can_shrink
  void give_back(std::uint64_t most_bytes);
  /// The file cannot shrink yet. The first release refuses one that can; but the checkpoint, or its open
  /// transaction, holds what that does not read either. And it is small.
  bool should_convert() const;
  /// The first release does not read the checkpoint, or what its open transaction makes of it.
  bool is_beyond_first_release() const;
  /// Stores it without unused pages, and so that it can shrink if the first release does not read it anyway.
  /// Cost: a copy of the checkpoint in memory, and one in the write-ahead log.
  void rewrite();
  /// Of a checkpoint that is about to hold what the first release does not read: the same already now.
  void begin_shrinkable();
  /// The same into a new file: storage::write_copy().
  void write_copy(const std::string& path);

  /// As Erasure.
  void spare_space() { erasure_->spare_space(); }

  /// As HistoryTable::count().
  bool count_history(std::size_t most_packs);
  std::uint64_t history_bytes() const { return history_->bytes() + values_->replaced_bytes(); }
  /// As of the last commit.
  const CheckpointSpace& space() const { return space_; }

  /// Frames that a checkpoint would move, and that the write-ahead log's file has room for. Requires for
  /// checkpoint(): not in a transaction.
  int wal_frames() const { return connection_->wal_frames(); }
  int wal_file_frames() const { return connection_->wal_file_frames(); }
  /// kTruncate, which is for the time when nothing is written, also gives back the pages in memory. Until
  /// then the next transaction finds them there.
  void checkpoint_wal(WalCheckpoint mode);
  /// See GatheringVfs.
  void ask_before_growing(std::function<bool()> may_grow) {
    connection_->ask_before_growing(std::move(may_grow));
  }
  /// `has_free` returns whether that many bytes are free on the disk. While the database file has no room for
  /// the pages in the write-ahead log, checkpoint_wal() and the first write of a checkpoint throw DiskFull
  /// without writing anything.
  void check_free_space_with(std::function<bool(std::uint64_t)> has_free) { has_free_ = std::move(has_free); }

  /// What the database file must grow by to hold the write-ahead log and the open transaction.
  std::uint64_t growth_bytes();

  /// The database file, as Connection has it.
  std::uint64_t file_size() { return connection_->file_size(); }
  std::string read_file(std::uint64_t at, std::size_t count) { return connection_->read_file(at, count); }
  const std::string& path() const { return connection_->path(); }

 private:
  void open_tables();
  void require_digest(std::size_t table, const TableDigest& found) const;
  void take_owner(const std::string& data_id, Ownership ownership);
  void begin_if_needed();
  std::uint64_t remove_history(Revision first, std::size_t most_bytes);
  void require_room_for_wal_pages();
  std::size_t ascending(std::span<const RowChange> changes) const;
  void look_at_pages();
  void let_copy_shrink();

  const std::vector<TableDescription> descriptions_;
  std::unique_ptr<Connection> connection_;
  std::vector<std::unique_ptr<CheckpointTable>> tables_;  // in the order of the descriptions
  std::unique_ptr<CheckpointFactsTable> facts_;
  std::unique_ptr<HistoryTable> history_;
  std::unique_ptr<LargeValueTable> values_;
  std::unique_ptr<Erasure> erasure_;
  std::unique_ptr<Transaction> transaction_;
  CheckpointFacts committed_;
  CheckpointFacts written_;  // with what the transaction holds
  CheckpointSpace space_;
  struct Verified {
    bool has_started = false;
    std::size_t tables = 0;
    Revision history;
    Revision history_end;  // fixed, so that a fast writer cannot keep a pass from ending
  } verified_;
  std::function<bool(std::uint64_t)> has_free_;  // may be empty
};

}  // namespace holdfast::storage
