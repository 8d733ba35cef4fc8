#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/lifetime.h"
#include "tests/sim/checkpoint_file.h"
#include "tests/sim/disk.h"
#include "tests/sim/disk_pace.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

/// A model of storage/: it keeps the promises of the ports, and no more than those. Of what was not synced,
/// some of the oldest may survive a crash.
class ModelDisk final : public Disk {
 public:
  ModelDisk(Schedule& schedule, Random random, const DiskOptions& options);

  Result<Found> open(const raft::Membership& founding, const Backup* backup, DiskEvents events) override;
  void crash() override;
  void close() override { crash(); }

  void write_log(std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries,
                 Callback<void()> durable) override;
  void compact_log(Index through, Term term, const raft::Membership& at_base) override;
  void keep_log_from(Index first) override;
  void read_log(Index first, std::size_t most_bytes, Callback<void(std::vector<raft::Entry>)> done) override;
  void write_checkpoint(std::vector<RowChange> rows, std::vector<node::HistoryPack> history) override;
  void commit_checkpoint(Index applied, Callback<void()> durable) override;
  void read_history(Revision from, std::size_t most_bytes,
                    Callback<void(std::vector<node::HistoryRow>)> result) override;
  void visit_history(Revision from, node::CheckpointStore::Visit visit, Callback<void()> done) override;
  void drop_history(Revision first) override;

  // Copies, and what was received of a file, go with the process.
  void make_snapshot(Callback<void(Result<node::SnapshotFile>)> done) override;
  void read_snapshot(Index index, std::uint64_t offset, std::size_t most_bytes,
                     Callback<void(Result<Blob>)> done) override;
  void release_snapshot(Index index) override { copies_.erase(index); }
  void begin_file(node::SnapshotFile file, Callback<void(Result<std::uint64_t>)> next_offset) override;
  void write_file(std::uint64_t offset, Blob bytes,
                  Callback<void(Result<std::uint64_t>)> next_offset) override;
  void discard_file() override;
  void install(raft::Snapshot at, std::shared_ptr<node::CheckpointLoader> into,
               Callback<void(Result<void>)> done) override;

  /// Requires: no process has opened this disk.
  void set_log(const StoredLog& log) { issued_ = durable_ = log; }

  void stall(Instant until) override { pace_.stall(until); }
  void fail_a_write() override { failing_ = true; }
  void fill() override { take_space(random_.chance(30) ? kPlenty : random_.below(20)); }
  void run_low() override { take_space(kPlenty); }
  void empty() override;
  bool flip_bit() override { return false; }
  void set_sync_time(Duration time) override { pace_.set_sync_time(time); }
  void limit_received_bytes(std::uint64_t bytes) override { max_received_bytes_ = bytes; }
  std::uint64_t received_bytes() const override { return received_.size(); }
  void set_room(std::uint64_t bytes) override { room_bytes_ = bytes; }
  std::uint64_t room_bytes() const override { return room_bytes_; }
  std::uint64_t checkpoint_file_bytes() const override { return to_file(checkpoint_).size(); }
  bool has_snapshot_copy() const override { return !copies_.empty(); }
  void set_checkpoint_damage(Damage damage) override { damage_ = damage; }
  Damage checkpoint_damage() const override { return is_unwritable_ ? Damage::kRows : damage_; }
  bool is_checkpoint_unwritable() const override { return is_unwritable_; }
  void begin_last_commit() override { before_last_commit_ = durable_; }
  bool damage_last_commit() override;
  void wipe() override;
  bool keep_copy() override;
  void put_back() override;
  std::unique_ptr<Disk> clone() override;
  void calm() override;
  bool harmed() const override { return failing_ || failed_; }
  bool damaged() const override { return false; }

  const StoredCheckpoint* checkpoint() const override { return &checkpoint_; }
  const StoredLog& durable() const override { return durable_; }
  const StoredLog& issued() const override { return issued_; }

 private:
  static constexpr std::chrono::seconds kLookAgain{1};
  static constexpr std::uint64_t kPlenty = 1'000'000;  // of syncs
  static constexpr std::uint64_t kReserve = 5;         // of the last ones
  static constexpr std::size_t kMaxKeptEntries = 300;
  struct LogWrite {
    std::optional<raft::HardState> hard_state;
    std::vector<raft::Entry> entries;
    Index compact_through;
    Term compact_term;
    raft::Membership at_base;
    Callback<void()> durable;
    std::optional<raft::Snapshot> install = {};
    StoredCheckpoint checkpoint = {};  // the installed one
  };
  struct CheckpointWrite {
    std::vector<RowChange> rows;
    std::vector<node::HistoryPack> history;
    Index applied;
    Callback<void()> durable;
  };
  void begin_with(const raft::Membership& founding, const Backup& backup);
  static void carry_out(StoredLog& log, const LogWrite& write);
  void make_durable(const LogWrite& write);
  void issue(LogWrite write);
  void sync_log();
  void log_synced(std::size_t writes);
  void checkpoint_synced();
  void drop_some_history(Revision first);
  void checkpoint_arrived();
  /// Gives the file's rows to the loader. Returns: the checkpoint in it.
  Result<StoredCheckpoint> load_file(const raft::Snapshot& at, node::CheckpointLoader& into);
  /// Returns: true if the disk has failed, or is full, and what was to be synced is not.
  bool refuses(Callback<void()> again);
  void take_space(std::uint64_t room);
  raft::DiskSpace left() const;
  void tell_space();
  Duration delay() { return pace_.delay(); }

  const DiskOptions options_;
  Schedule& schedule_;
  Random random_;
  DiskPace pace_;
  const bool lies_;
  DiskEvents events_;
  bool failing_ = false;  // the next write does
  bool failed_ = false;   // for this process
  bool full_ = false;
  raft::DiskSpace told_ = raft::DiskSpace::kEnough;
  std::uint64_t room_ = 0;  // for so many more syncs, if it is full

  StoredLog durable_;
  StoredLog issued_;
  Index keep_from_{UINT64_MAX};
  std::map<Index, raft::Entry> kept_;  // compacted entries
  std::optional<StoredLog> before_last_commit_;
  std::uint64_t max_received_bytes_ = UINT64_MAX;
  std::uint64_t room_bytes_ = UINT64_MAX;
  Damage damage_ = Damage::kNone;
  bool is_unwritable_ = false;  // for this process
  std::deque<LogWrite> log_writes_;
  bool syncing_ = false;

  StoredCheckpoint checkpoint_;
  std::optional<std::pair<StoredLog, StoredCheckpoint>> copy_;
  CheckpointWrite open_checkpoint_;
  std::deque<CheckpointWrite> checkpoint_commits_;
  std::uint64_t installed_ =
      0;  // checkpoints of others: what was to be dropped of the one before is gone with it

  std::map<Index, std::string> copies_;
  node::SnapshotFile receiving_;
  std::string received_;
  Instant file_free_;  // when the last piece that was given is written

  // Replaced at each crash: what was under way then never completes.
  std::optional<node::Lifetime> power_;
};

}  // namespace holdfast::sim
