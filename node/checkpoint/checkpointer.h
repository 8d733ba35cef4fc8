#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/logging.h"
#include "base/result.h"
#include "base/time.h"
#include "node/checkpoint/checkpoint_pace.h"
#include "node/driver.h"
#include "node/lifetime.h"
#include "node/ports/checkpoint_store.h"
#include "node/ports/loop.h"
#include "raft/types.h"
#include "state/machine.h"

/// Writes the machine's checkpoint behind its back, a slice a turn of the loop, and shortens the log once a
/// checkpoint is durable.
///
///     idle --due--> walking --enough rows--> waiting for the own log --durable--> taking slices --all-->
///     committing --durable--> idle, or on with the next checkpoint, if the walk has not ended
///
/// The walk brings up rows of the configuration, if it pays; they are taken as they are at the time, before
/// the checkpoint's index is fixed: config/stale_row_tracker.h.
///
/// A checkpoint never stands above what is durable in the own log: a crash would leave state without its log.
/// Its index is fixed before it waits for that, so a slow disk does not delay the entries that follow.
///
/// A checkpoint that does not fit on the disk would block the compaction that frees the space. It is
/// withdrawn, and a *cleanup* follows: a checkpoint without lagging rows and without compacted history, and
/// then the lagging rows in small checkpoints, deletions first. Ref:
/// docs/internals/formats/log.md#a-full-disk
///
/// While another member's checkpoint is being installed it rests: suspend() until resume() or replaced().
namespace holdfast::node {

class Checkpointer {
 public:
  struct Options {
    CheckpointPace::Options pace;
    LogRetention::Options log;
    /// That one checkpoint brings up, at most, and about so many bytes of them.
    std::size_t config_rows;
    std::size_t config_bytes;
    std::size_t history_memory_bytes;
    std::size_t backlog_bytes = SIZE_MAX;  ///< Bounds::checkpoint_backlog_bytes
  };
  static constexpr std::size_t kRowsPerSlice = 256;
  static constexpr std::size_t kPacksPerSlice = 4;
  /// With a larger window, the checkpoints on a slow disk would take minutes.
  static constexpr std::size_t kMaxWindowBytes = 192 << 20;

  /// A follower that is catching up needs the entries after that index.
  using Served = std::function<std::optional<Index>()>;
  /// The lowest revision whose change somebody may read.
  using Read = std::function<Revision()>;
  using Written = Callback<void(Result<void>)>;

  Checkpointer(Options options, Loop& loop, CheckpointStore& store, state::Machine& machine, Driver& driver,
               LogSink& logging, Served served, Read read);
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  void applied(const raft::Entry& entry);
  void log_durable() { go_on(); }
  /// Once, before all else.
  void start() { adopt_history(); }
  /// Begins a checkpoint if one is due, and removes the history that is not needed.
  void run_if_due();
  /// Begins one as soon as it can, if there is anything new; `done` runs once all that is applied by now
  /// is in a durable one. Errors: kDiskFull.
  void write(Written done);
  /// As write(), for the last checkpoint: the rows of the configuration are brought up whole if that does not
  /// take long, and while suspended there is none.
  void finish(Callback<void()> done);
  /// Begins no more checkpoints; runs `resting` when none is under way.
  void suspend(Callback<void()> resting);
  void resume();
  /// Ends the waits of finish() and suspend() for a checkpoint that the store cannot write.
  void release_if_stuck();
  /// The machine became that of another member's checkpoint, and so did the stored image. Requires:
  /// suspended.
  void replaced();
  /// Of the newest durable image.
  Index newest() const { return checkpoint_index_; }
  /// Also describes a checkpoint below the log in memory, as long as a follower may need that checkpoint.
  std::optional<raft::Snapshot> snapshot_at(Index index) const;
  WritePace write_pace() const;
  /// When run_if_due() is due.
  Instant due() const {
    if (state_ != State::kIdle) return kNever;
    return is_urgent() ? Instant::min() : pace_.due();
  }

  /// The memory that only a checkpoint can free: the log, and the key history that is not saved yet.
  enum class Backlog {
    kNormal,
    kFull,     ///< above Options::backlog_bytes
    kStalled,  ///< full for longer than a checkpoint should take
  };
  Backlog backlog() const;

 private:
  enum class State { kIdle, kWalking, kWaitingForLog, kTaking, kCommitting, kSuspended };
  bool is_backlogged() const { return backlogged_since_ != kNever; }
  bool is_urgent() const {
    return !wanted_.empty() || ((is_backlogged() || unsaved_bytes() > window_bytes_ / 2) &&
                                machine_.applied() > checkpoint_index_);
  }
  std::size_t unsaved_bytes() const {
    return retention_.unsaved_bytes() + machine_.history().unsaved_bytes();
  }
  /// No read needs the changes below this revision.
  Revision first_read() const { return std::min(machine_.first_watchable(), read_()); }
  /// More checkpoints would let history go.
  bool holds_compacted_history() const;
  bool has_new_compaction() const { return first_read() > cleaned_below_ && holds_compacted_history(); }
  bool is_space_low() const { return driver_.own_disk_space() != raft::DiskSpace::kEnough; }
  void measure_window();
  void handle_full_disk();
  void withdrawn(std::vector<RowChange> rows);
  void start_cleanup(std::vector<RowChange> unwritten);
  state::Machine::Walk next_walk() const;
  void adopt_history();
  void measure_backlog();
  void begin();
  void walk_slice();
  void wait_for_log();
  void go_on();
  void take_slice();
  void checkpoint_durable();
  void tell(std::vector<Written>& waiting, const Result<void>& result = {});
  void trim_history();
  void drop_history();
  void compact();
  void rest();
  std::size_t rows() const;

  // Constant after construction.
  const Options options_;
  Loop& loop_;
  CheckpointStore& store_;
  state::Machine& machine_;
  Driver& driver_;
  LogSink& logging_;
  const Served served_;
  const Read read_;

  // Owned by the loop.
  State state_ = State::kIdle;
  State before_suspension_ = State::kIdle;
  std::size_t walked_ = 0;  // rows, for the checkpoint that is being made
  std::size_t walked_bytes_ = 0;
  CheckpointPace pace_;
  Index checkpoint_index_;  // of the newest durable checkpoint
  Index frozen_index_;
  LogRetention retention_;
  Index compacted_;
  Instant backlogged_since_ = kNever;
  Index kept_from_{UINT64_MAX};                // as the log store knows
  std::map<Index, raft::Snapshot> described_;  // the newest checkpoint, and those that a follower may need
  Instant begun_;
  Duration last_duration_{0};
  std::size_t window_bytes_ = 0;  // the limit to which write_pace() keeps unsaved_bytes()
  bool is_cleaning_ = false;
  Revision cleaned_below_;                   // first_read() at the start of the last cleanup
  std::size_t cleanup_put_bytes_ = 0;        // of the rows that it has added or changed
  Revision checkpoint_needs_{1};             // the newest durable checkpoint needs the history from here on
  Revision history_needed_{1};               // as the store knows
  Callback<void()> resting_;                 // told instead of the next checkpoint's beginning
  std::vector<Written> wanted_;              // wait for the next checkpoint
  std::vector<Written> writing_;             // wait for this one
  std::vector<Callback<void()>> finished_;   // wait for the next checkpoint, which is the last
  std::vector<Callback<void()>> finishing_;  // wait for this one
  Lifetime lifetime_;
};

}  // namespace holdfast::node
