#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/random.h"
#include "node/ports/log_store.h"
#include "node/ports/storage_use.h"
#include "storage/log/log_database.h"
#include "storage/space_watch.h"
#include "storage/sqlite/failure.h"
#include "storage/verification.h"
#include "storage/worker.h"

namespace holdfast::storage {

struct LogStoreOptions {
  Location location;
  Poster post;                  ///< to the loop
  FatalHandler fatal;           ///< on the log thread
  RunnerFactory runner;         ///< of its work; none: a thread
  SpaceWatch* space = nullptr;  ///< null: a full disk is fatal
  Clock clock;                  ///< none: no measurements and no periodic checks
  LogSink* logging = nullptr;
  std::size_t commit_bytes = 8 << 20;  ///< payload after which a group commit is full
  /// Of write-ahead log; each checkpoint comes at between a half of it and all of it, drawn from `seed`.
  /// Members count the same bytes: a write that waits for one member's checkpoint has two others, if they do
  /// not wait for theirs at the same moment.
  std::size_t wal_checkpoint_bytes = 2 << 20;
  std::uint64_t seed = 1;
  /// Of entries, before the disk's space is looked at again while more keep coming: little beside what counts
  /// as low, and a look takes a twentieth of a small commit's processor time.
  std::size_t unwatched_bytes = 256 << 10;
  /// A log that nothing was written to for some seconds gives back what is free in its files if it is that
  /// much, and more than what they hold.
  std::uint64_t shrink_from_bytes = 4 << 20;
  std::uint64_t max_kept_bytes = std::uint64_t{2} << 30;  ///< of compacted entries, for keep_from()
};

/// One of these, in the order in which they were asked for.
struct LogWrite {
  std::optional<raft::HardState> hard_state;
  std::vector<raft::Entry> entries;
};
struct LogCompaction {
  raft::Snapshot base;
};
struct LogInstallation {
  raft::Snapshot base;
  std::string checkpoint_file;
};
struct LogKeeping {
  Index first;
};
/// Runs between two transactions, because a damaged page would fail the writes of an open transaction.
struct LogRead {
  Index first;
  std::size_t most_bytes = 0;
  Callback<void(std::vector<raft::Entry>)> done;
};
struct LogJob {
  std::variant<LogWrite, LogCompaction, LogInstallation, LogKeeping, LogRead> what;
  Callback<void()> durable;  ///< may be empty
};

/// The log on a thread of its own. Everything that is queued while one commit is in flight goes into the
/// next: that, and not the speed of a commit, is what makes writes cheap.
///
/// On a full disk the transaction is rolled back: nothing of it was acknowledged. It is tried again once a
/// checkpoint has made room in the write-ahead log, then with what SpaceWatch holds back, and then again and
/// again until there is space; nothing is acknowledged meanwhile.
///
/// Crash story: a completion runs only after its transaction is on the disk, and a transaction is whole or
/// not there. Life: open() -> contents() -> start() -> ... -> stop().
class SqliteLogStore final : public node::LogStore, private WorkerDuty<LogJob> {
 public:
  /// Opens or creates, checks and reads the log. Errors: kCorrupt, kStorage, with a way out.
  static Result<std::unique_ptr<SqliteLogStore>> open(LogStoreOptions options);
  ~SqliteLogStore() override;

  /// Nothing at the first boot.
  const std::optional<Identity>& identity() const { return identity_; }
  /// Makes a new data directory a member's; durable when it returns. `checkpoint`: see
  /// LogDatabase::set_identity(). Requires: no identity, not started, take_contents() was not called.
  Result<void> set_identity(Identity identity, const std::optional<FirstCheckpoint>& checkpoint = {});
  /// LogDatabase::add_run(). Requires: an identity, not started, take_contents() was not called.
  Result<std::vector<raft::RunId>> add_run(const MemberAddresses& where);
  const std::optional<MemberAddresses>& last_addresses() const { return last_addresses_; }
  /// As far as the starts before this one show, see storage/log/run_table.h.
  bool is_copied() const { return is_copied_; }
  /// Nothing was ever written to it: it is empty, or ends with the backup that its cluster is founded with.
  /// Requires: take_contents() was not called.
  bool is_unwritten() const;
  /// What the log held when it was opened. May be called once.
  LogContents take_contents() { return std::move(contents_); }
  /// Requires: take_contents() was not called.
  const LogContents& contents() const { return contents_; }

  void start();
  /// Makes everything that was written durable and ends the thread. Completions were posted by then.
  void stop();
  /// Nothing may be asked of it any more. Thread: the loop's.
  bool stopped() const { return stopped_; }

  void write(std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries,
             Callback<void()> durable) override;
  void compact(Index through, Term term, const raft::Membership& at_base) override;
  void keep_from(Index first) override;
  void read_entries(Index first, std::size_t most_bytes,
                    Callback<void(std::vector<raft::Entry>)> done) override;
  /// LogDatabase::install(), in the order of the writes. Durability: `durable` as with write().
  void install(raft::Snapshot at, std::string checkpoint_file, Callback<void()> durable);

  /// The log, and what is unused of its files. Thread: any.
  node::StorageUse use() const;
  /// Transactions committed since the start. Thread: any.
  std::uint64_t commits() const { return commits_.load(std::memory_order_relaxed); }
  /// Thread: any.
  const node::WriteCounters& counters() const { return counters_; }

 private:
  explicit SqliteLogStore(LogStoreOptions options);
  raft::RunId run_on_record() const;
  void work(std::deque<LogJob>& jobs) override;
  Maintenance tidy() override;
  void finish() override;
  void advance();
  std::size_t commit_group();
  void complete(std::size_t jobs);
  bool make_room();
  void checkpoint_wal_if_due();
  bool checkpoint_wal(WalCheckpoint mode);
  bool shrink(bool is_quiet);
  void check_files(Instant now);
  void verify_if_due();
  void count_use();
  void carry_out(const LogWrite& write);
  void carry_out(const LogCompaction& compaction);
  void carry_out(const LogInstallation& installation);
  void carry_out(const LogKeeping& keeping) { database_.keep_from(keeping.first); }
  void carry_out(LogRead& read);

  const LogStoreOptions options_;
  // The owner's until start(), then the log thread's.
  LogDatabase database_;
  std::shared_ptr<void> watch_;  // see Files::watch()
  Instant next_file_check_;
  std::deque<LogJob> jobs_;  // not durable yet
  bool stalled_ = false;     // by a full disk
  int looks_since_work_ = 0;
  std::size_t unwatched_;  // bytes of entries since the disk's space was looked at
  Instant next_space_check_;
  Index verify_from_;
  Random random_;
  std::size_t checkpoint_at_;  // bytes of write-ahead log
  // The owner's.
  std::optional<Identity> identity_;
  std::optional<MemberAddresses> last_addresses_;
  bool is_copied_;
  LogContents contents_;

  bool stopped_ = false;  // the owner's
  std::atomic<std::uint64_t> commits_ = 0;
  node::WriteCounters counters_;
  Verification verification_{options_.clock, options_.logging, counters_};  // the store's thread uses it
  std::atomic<std::uint64_t> used_bytes_ = 0, unused_bytes_ = 0;
  Worker<LogJob> worker_;  // last: its thread ends before the rest goes
};

}  // namespace holdfast::storage
