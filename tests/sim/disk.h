#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/result.h"
#include "node/ports/checkpoint_store.h"
#include "node/ports/snapshot_store.h"
#include "node/ports/storage_use.h"
#include "raft/core.h"
#include "state/machine.h"
#include "tests/sim/backup.h"
#include "tests/sim/schedule.h"
#include "tests/sim/stored_log.h"

namespace holdfast::sim {

struct DiskOptions {
  Duration fastest = Duration(200);
  Duration slowest = milliseconds(4);
  double stall_percent = 0.5;
  Duration stall = milliseconds(700);
  /// A deliberate bug, to see that it is found: says "durable" at once.
  bool lies = false;
  bool tears = false;   ///< a crash can leave a write that looks damaged
  bool sqlite = false;  ///< SqliteDisk, else ModelDisk
};

/// Of a checkpoint.
enum class Damage {
  kNone,
  kHistory,  ///< no snapshot can be made
  kRows,     ///< the checkpoint cannot be loaded or written either
};

/// What a process finds when it starts.
struct Found {
  raft::Restored restored;
  std::unique_ptr<state::Machine> machine;
};

/// What a process hears of its disk, beside completions. Called as events of their own.
struct DiskEvents {
  std::function<void(const std::string& why)> failed;  ///< it must end
  std::function<void(const node::Space&)> space_changed;
  /// It finds something else than what was acknowledged. Called by open(), which fails then.
  std::function<void(const std::string& what)> lost;
};

/// What one member has on disk. Outlives the member's processes, of which there is one at a time:
///
///     open() --> reads and writes --> crash(), or close() --> open()
///
/// Writes take effect when their sync completes; a crash loses those that did not, except that some of them
/// may have arrived unnoticed. Completions are events; those of a process that is gone never come.
class Disk {
 public:
  virtual ~Disk() = default;

  /// A process starts. On an empty disk it begins with that membership, and with that backup if there is one.
  /// Errors: what is there cannot be used, with the reason.
  virtual Result<Found> open(const raft::Membership& founding, const Backup* backup, DiskEvents events) = 0;
  /// The process is gone, and the power with it perhaps.
  virtual void crash() = 0;
  /// The process has ended in order: everything that it wrote is there.
  virtual void close() = 0;

  // As node::LogStore.
  virtual void write_log(std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries,
                         Callback<void()> durable) = 0;
  virtual void compact_log(Index through, Term term, const raft::Membership& at_base) = 0;
  virtual void keep_log_from(Index first) = 0;
  virtual void read_log(Index first, std::size_t most_bytes,
                        Callback<void(std::vector<raft::Entry>)> done) = 0;

  // As node::CheckpointStore.
  virtual void write_checkpoint(std::vector<RowChange> rows, std::vector<node::HistoryPack> history) = 0;
  virtual void commit_checkpoint(Index applied, Callback<void()> durable) = 0;
  virtual void read_history(Revision from, std::size_t most_bytes,
                            Callback<void(std::vector<node::HistoryRow>)> result) = 0;
  virtual void visit_history(Revision from, node::CheckpointStore::Visit visit, Callback<void()> done) = 0;
  virtual void drop_history(Revision first) = 0;
  virtual std::uint64_t room_bytes() const { return UINT64_MAX; }
  virtual std::uint64_t checkpoint_file_bytes() const { return 0; }
  virtual void set_checkpoint_priority(node::CheckpointStore::Priority /*priority*/) {}
  virtual bool is_checkpoint_stalled() const { return false; }
  virtual void withdraw_checkpoint(Callback<void(std::vector<RowChange>)> /*withdrawn*/) {}

  // As node::SnapshotStore.
  virtual void make_snapshot(Callback<void(Result<node::SnapshotFile>)> done) = 0;
  virtual void read_snapshot(Index index, std::uint64_t offset, std::size_t most_bytes,
                             Callback<void(Result<Blob>)> done) = 0;
  virtual void release_snapshot(Index index) = 0;
  virtual void begin_file(node::SnapshotFile file, Callback<void(Result<std::uint64_t>)> next_offset) = 0;
  virtual void write_file(std::uint64_t offset, Blob bytes,
                          Callback<void(Result<std::uint64_t>)> next_offset) = 0;
  virtual void discard_file() = 0;
  virtual void install(raft::Snapshot at, std::shared_ptr<node::CheckpointLoader> into,
                       Callback<void(Result<void>)> done) = 0;

  // --- Trouble
  /// No sync completes before `until`.
  virtual void stall(Instant until) = 0;
  /// The next write, or one of the next, fails: DiskEvents::failed, or open() does.
  virtual void fail_a_write() = 0;
  /// Somebody else takes nearly all the space, or all of it.
  virtual void fill() = 0;
  /// Somebody else takes so much that space is low, and leaves room for what frees something.
  virtual void run_low() = 0;
  /// And gives it back.
  virtual void empty() = 0;
  /// Inverts a bit of what is stored. Requires: no process. Returns: false if it cannot.
  virtual bool flip_bit() = 0;
  /// Every sync takes this long from now on. Zero: as usual.
  virtual void set_sync_time(Duration /*time*/) {}
  /// Writing a received snapshot fails beyond this size, although the disk reports enough space.
  virtual void limit_received_bytes(std::uint64_t /*bytes*/) {}
  virtual std::uint64_t received_bytes() const { return 0; }
  /// Sets the result of room_bytes().
  virtual void set_room(std::uint64_t /*bytes*/) {}
  virtual bool has_snapshot_copy() const { return false; }
  /// The damage stays until another member's checkpoint replaces this one.
  virtual void set_checkpoint_damage(Damage /*damage*/) {}
  virtual Damage checkpoint_damage() const { return Damage::kNone; }
  /// As node::CheckpointStore::is_unwritable().
  virtual bool is_checkpoint_unwritable() const { return false; }
  /// What is written to the log from now on stands for its last commit.
  virtual void begin_last_commit() {}
  /// That commit is discarded at the next start. Requires: no process. Returns: false if it cannot.
  virtual bool damage_last_commit() { return false; }
  /// It is exchanged for an empty one. Requires: no process.
  virtual void wipe() = 0;
  /// Keeps a copy of all that is stored. Requires: no process. Returns: false if it cannot.
  virtual bool keep_copy() { return false; }
  /// Everything is as in that copy. Requires: it was kept, no process.
  virtual void put_back() {}
  /// Another disk, as in that copy. Requires: it was kept.
  virtual std::unique_ptr<Disk> clone() { return nullptr; }
  /// From here on nothing goes wrong.
  virtual void calm() = 0;
  /// Something was done to it by which a process may fail now: it has an excuse.
  virtual bool harmed() const = 0;
  /// A bit was flipped: that excuse is for good.
  virtual bool damaged() const = 0;

  /// The newest durable image. Null: it cannot say.
  virtual const StoredCheckpoint* checkpoint() const { return nullptr; }
  /// What a restart must find at least.
  virtual const StoredLog& durable() const = 0;
  /// What the member has asked to be written so far.
  virtual const StoredLog& issued() const = 0;
};

std::unique_ptr<Disk> make_disk(Schedule& schedule, Random random, const DiskOptions& options);

}  // namespace holdfast::sim
