#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/logging.h"
#include "base/time.h"
#include "node/checkpoint/snapshot_receiver.h"
#include "node/driver.h"
#include "node/ports/checkpoint_store.h"
#include "raft/messages.h"

namespace holdfast::node {

/// Keeps snapshots from filling a follower's disk.
///
/// A snapshot that does not fit is refused before its first byte. The follower then keeps reporting its room,
/// and the leader prepares no other snapshot until the reports end or its checkpoint has shrunk to that room.
class SnapshotSpace {
 public:
  SnapshotSpace(Duration report_interval, Driver& driver, const CheckpointStore& store,
                SnapshotReceiver& receiver, LogSink& logging)
      : report_interval_(report_interval),
        driver_(driver),
        store_(store),
        receiver_(receiver),
        logging_(logging) {}

  /// Returns: false if the piece's snapshot does not fit, and was refused.
  bool admit(Instant now, MemberId leader, const raft::InstallSnapshot& piece);
  void run(Instant now, Index applied);
  Instant due() const { return next_report_; }

  /// The space to free before this member can catch up from `applied`. Zero if it needs none.
  std::uint64_t missing_bytes(Index applied) const {
    return refused_ && applied < refused_->index ? excess(refused_->size) : 0;
  }
  /// Whether this member lacks the space to receive a snapshot.
  bool is_short() const { return refused_ || is_low(); }

 private:
  bool is_low() const { return driver_.own_disk_space() != raft::DiskSpace::kEnough; }
  std::uint64_t excess(std::uint64_t bytes) const;
  void stop_waiting();

  const Duration report_interval_;
  Driver& driver_;
  const CheckpointStore& store_;
  SnapshotReceiver& receiver_;
  LogSink& logging_;

  std::optional<SnapshotFile> refused_;  // until it fits or is not needed
  Instant next_report_ = kNever;
};

}  // namespace holdfast::node
