#pragma once

#include "base/logging.h"
#include "node/checkpoint/checkpoint_repair.h"
#include "node/checkpoint/snapshot_sender.h"
#include "node/driver.h"
#include "node/memory/net_effect.h"
#include "node/options.h"
#include "node/ports/checkpoint_store.h"
#include "node/ports/storage_use.h"
#include "node/shutdown.h"
#include "state/command.h"
#include "state/machine.h"

namespace holdfast::node {

/// Handles disks that are full or damaged. Rejects the writes for which a majority has no space, and
/// transfers the leadership away from a member that is low on space or has a damaged checkpoint.
class DiskGuard {
 public:
  DiskGuard(const Options& options, const state::Machine& machine, Driver& driver, SnapshotSender& sender,
            CheckpointRepair& repair, const Shutdown& shutdown, LogSink& logging)
      : options_(options),
        machine_(machine),
        driver_(driver),
        sender_(sender),
        repair_(repair),
        shutdown_(shutdown),
        logging_(logging) {}

  /// Of this member's disk.
  const Space& space() const { return space_; }
  void space_changed(Space space, Instant now);
  /// `net`: if not null, a command that mostly deletes counts as a delete.
  /// Errors: kDiskFull; kUnavailable during a leadership transfer.
  Result<void> admit(const state::Command& command, const NetEffect* net) const;
  /// Whether this follower is short of space, but accepts commands although the majority does not need it. It
  /// must store every earlier entry to reach the delete and the compaction that free its disk.
  bool follows_while_short(const CheckpointStore& store, const raft::AppendEntries& append);

  void start_leading(Instant now) { next_transfer_ = space_.left == raft::DiskSpace::kEnough ? kNever : now; }
  void stop_leading() { next_transfer_ = kNever; }
  /// Starts a leadership transfer if one is needed.
  void run(Instant now);
  Instant due() const { return next_transfer_; }

 private:
  void transfer_for_space(Instant now);
  MemberId voter_with_more_space(Instant now) const;
  void transfer_for_damage(Instant now);

  const Options& options_;
  const state::Machine& machine_;
  Driver& driver_;
  SnapshotSender& sender_;
  CheckpointRepair& repair_;
  const Shutdown& shutdown_;
  LogSink& logging_;

  Space space_;
  std::size_t least_log_bytes_ = 0;  // since space became short
  Instant next_transfer_ = kNever;   // set while this member leads and is low on space
};

}  // namespace holdfast::node
