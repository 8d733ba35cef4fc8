#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "node/ports/checkpoint_store.h"
#include "node/ports/storage_use.h"
#include "storage/checkpoint/checkpoint_database.h"
#include "storage/checkpoint/checkpoint_maintenance.h"
#include "storage/checkpoint/incoming_snapshot.h"
#include "storage/checkpoint/snapshot_copies.h"
#include "storage/files.h"
#include "storage/space_watch.h"
#include "storage/sqlite/failure.h"
#include "storage/verification.h"
#include "storage/worker.h"

namespace holdfast::storage {

struct CheckpointStoreOptions {
  Location location;                     ///< of the checkpoint that the log names
  std::vector<TableDescription> tables;  ///< state::table_descriptions()
  std::string data_id;                   ///< of the log beside it: Identity::data_id
  Poster post;                           ///< to the loop
  FatalHandler fatal;                    ///< on the checkpoint thread
  RunnerFactory runner;                  ///< of its work; none: a thread
  SpaceWatch* space = nullptr;           ///< of the log's thread; null: a full disk is fatal
  Clock clock;                           ///< none: no measurements and no periodic checks
  LogSink* logging = nullptr;
  std::size_t wal_checkpoint_bytes = 4 << 20;  ///< of write-ahead log
  bool awaits_repair = false;  ///< a write that needs a damaged page is not fatal: see is_unwritable()
};

/// What the checkpoint's thread works on.
struct CheckpointFiles {
  std::unique_ptr<CheckpointDatabase> checkpoint;
  SnapshotCopies copies;
  IncomingSnapshot incoming;
  std::unique_ptr<CheckpointDatabase> next;  ///< received and ready; takes the place of `checkpoint`
  /// These wait for a complete verification, which then runs without pauses.
  std::vector<Callback<void(Result<void>)>> verifying = {};
};

/// One of these, in the order in which they were asked for.
struct CheckpointWrite {
  std::vector<RowChange> rows;
  std::vector<node::HistoryPack> history;
};
struct CheckpointCommit {
  Index applied;
  Callback<void()> durable;
};
struct HistoryRead {
  Revision from;
  std::size_t most_bytes = 0;
  Callback<void(std::vector<node::HistoryRow>)> result;
};
struct HistoryVisit {
  Revision from;
  node::CheckpointStore::Visit visit;
  Callback<void()> done;
};
struct HistoryRemoval {
  Revision first;
};
struct CheckpointTask {
  Callback<void(CheckpointFiles&)> task;
};
struct CheckpointReplacement {
  Callback<void()> done;
};
using CheckpointJob = std::variant<CheckpointWrite, CheckpointCommit, HistoryRead, HistoryVisit,
                                   HistoryRemoval, CheckpointTask, CheckpointReplacement>;

/// The checkpoint on a thread of its own, so that it never delays an append to the log.
///
/// The checkpoint must not run ahead of the locally durable log, or a crash would leave state without the log
/// that explains it. That is the caller's duty: node/ calls commit(applied) only once the log is durable up
/// to `applied`; the two databases know nothing of each other. What comes out of it is checked at the next
/// start (storage/restore.h).
///
/// History is read on the same connection, between the slices of a checkpoint: rows of the open transaction
/// all have higher revisions than the committed ones, so that a bound on the revision hides them.
///
/// On a full disk the open transaction is rolled back and its slices, which are kept until the commit, are
/// written again when there is space, unless they are withdrawn; history is read meanwhile.
///
/// After a statement has met a malformed page, SQLite fails every write of the open transaction. That
/// transaction is therefore rolled back too. While the file is damaged, the slices wait for their commit and
/// are then written without a read between them.
///
/// Life: open() -> load() -> start() -> ... -> stop().
class SqliteCheckpointStore final : public node::CheckpointStore, private WorkerDuty<CheckpointJob> {
 public:
  /// Opens or creates. Errors: kCorrupt, kStorage, with a way out.
  static Result<std::unique_ptr<SqliteCheckpointStore>> open(CheckpointStoreOptions options);
  ~SqliteCheckpointStore() override;

  /// How many load() is going to give.
  std::uint64_t rows() const { return on_.checkpoint->rows(); }
  /// Gives every row of every table to `take`, in the order of its key. Requires: not started.
  /// Returns: where the checkpoint stands. Errors: those of `take`, kCorrupt, kStorage.
  Result<CheckpointState> load(const std::function<Result<void>(std::size_t table, const Row& row)>& take);
  /// Then, as CheckpointDatabase::load_history().
  Result<void> load_history(Revision from,
                            const std::function<Result<void>(const node::HistoryRow& row)>& take);

  /// Then, as CheckpointDatabase::read_value(). Errors: kCorrupt, kStorage.
  Result<Blob> load_value(ValueId id);

  void start();
  /// Makes durable what was committed, drops a checkpoint that was not, and ends the thread.
  void stop();
  /// Nothing may be asked of it any more. Thread: the loop's.
  bool stopped() const { return stopped_; }

  void write(std::vector<RowChange> rows, std::vector<node::HistoryPack> history) override;
  void commit(Index applied, Callback<void()> durable) override;
  void read_history(Revision from, std::size_t most_bytes,
                    Callback<void(std::vector<node::HistoryRow>)> result) override;
  void visit_history(Revision from, Visit visit, Callback<void()> done) override;
  void drop_history(Revision first) override;
  std::uint64_t room_bytes() const override;
  std::uint64_t size_bytes() const override { return history_bytes_ + state_bytes_; }
  std::uint64_t file_bytes() const override { return file_bytes_; }
  void set_priority(Priority priority) override;
  bool is_stalled() const override { return is_stalled_; }
  void withdraw(Callback<void(std::vector<RowChange>)> withdrawn) override;
  bool is_damaged() const override { return counters_.is_damaged || is_unwritable_; }
  bool is_unwritable() const override { return is_unwritable_; }
  /// Requires: is_unwritable().
  const std::string& write_error() const { return write_error_; }
  /// Verifies the whole checkpoint. `done` runs on the checkpoint's thread. Errors: kCorrupt.
  void verify(Callback<void(CheckpointFiles&, Result<void>)> done);

  /// Pins the file of the newest durable checkpoint. Later checkpoints accumulate in the write-ahead log
  /// until unpin(). `pinned` runs on the loop, unless the store is stopped first. Errors:
  /// checkpoint_unavailable().
  void pin(SnapshotCopies::Pinned pinned);
  void unpin(SnapshotCopies::Pin pin);
  const std::string& data_id() const { return options_.data_id; }

  /// Runs `task` on the checkpoint's thread, in its turn. Thread: the loop's, like those below.
  void run(Callback<void(CheckpointFiles&)> task);
  /// Goes on in CheckpointFiles::next and removes the files of the checkpoint before. Until `done`, writes
  /// and commits are dropped: they are of the state before.
  void replace(Callback<void()> done);

  /// History, state and what is unused of the image. Thread: any.
  node::StorageUse use() const;
  /// Frames that checkpoints since the start have put into the write-ahead log: what they cost. Thread: any.
  std::uint64_t frames_written() const { return frames_written_.load(std::memory_order_relaxed); }
  /// Thread: any.
  const node::WriteCounters& counters() const { return counters_; }

 private:
  explicit SqliteCheckpointStore(CheckpointStoreOptions options);
  Files& files();
  void work(std::deque<CheckpointJob>& jobs) override;
  Maintenance tidy() override;
  void finish() override;
  void accept(CheckpointWrite& write);
  void accept(CheckpointCommit& commit);
  void accept(HistoryRead& read);
  void accept(HistoryVisit& visit);
  std::vector<node::HistoryRow> rows_of(Revision from, std::size_t most_bytes);
  std::vector<node::HistoryRow> rows_or_damage(Revision from, std::size_t most_bytes);
  void accept(HistoryRemoval& removal);
  void accept(CheckpointTask& task);
  void accept(CheckpointReplacement& replacement);
  void leave_room_for_log();
  bool may_grow_wal() const;
  void require_room_to_commit();
  void forget_attempts();
  bool is_short_of_space() const { return options_.space != nullptr && options_.space->is_short(); }
  void advance();
  void convert_if_due();
  void carry_out(CheckpointCommit& commit);
  bool met_full_disk();
  void met_damage(const Error& error);
  void roll_back();
  void remove_old_history(std::uint64_t written_bytes);
  Result<Blob> value_or_damage(ValueId id);
  Maintenance maintain();
  void verify_if_due();
  bool is_quiet() const { return looks_since_work_ >= kLooksUntilQuiet; }
  bool is_large(int wal_frames) const;
  void checkpoint_wal_if_due(Maintenance maintained);
  bool checkpoint_wal(WalCheckpoint mode);
  void count_use();

  const CheckpointStoreOptions options_;
  SystemFiles system_files_;

  // The owner's until start(), then the checkpoint thread's.
  CheckpointFiles on_;
  std::shared_ptr<void> watch_;  // see Files::watch()
  // Slices and commits that are not durable yet, in order, and how many of the first are in the transaction.
  std::deque<std::variant<CheckpointWrite, CheckpointCommit>> steps_;
  std::size_t steps_done_ = 0;
  bool awaits_retry_ = false;  // after a full disk
  Priority priority_ = Priority::kNormal;
  std::uint64_t growth_bytes_ = 0;  // of the database file, by the transaction that is being committed
  int looks_since_work_ = 0;
  bool has_more_ = false;     // the last look was followed by another one at once
  bool was_awaited_ = false;  // the last complete verification was
  CheckpointMaintenance maintenance_;
  bool makes_room_ = false;  // what it writes makes some
  bool cleanup_needs_reserve_ = false;
  bool maintenance_needs_reserve_ = false;

  // The loop's. Owners: this, and the task that ends a replacement.
  std::shared_ptr<bool> replacing_ = std::make_shared<bool>(false);

  bool stopped_ = false;     // the owner's
  std::string write_error_;  // set before is_unwritable_
  std::atomic<bool> is_unwritable_ = false;
  std::atomic<bool> is_stalled_ = false;
  std::atomic<std::uint64_t> frames_written_ = 0;
  node::WriteCounters counters_;
  Verification verification_{options_.clock, options_.logging, counters_};  // the store's thread uses it
  std::atomic<std::uint64_t> history_bytes_ = 0, state_bytes_ = 0, unused_bytes_ = 0, file_bytes_ = 0;
  Worker<CheckpointJob> worker_;  // last: its thread ends before the rest goes
};

}  // namespace holdfast::storage
