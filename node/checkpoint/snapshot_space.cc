#include "node/checkpoint/snapshot_space.h"

#include <algorithm>

namespace holdfast::node {

bool SnapshotSpace::admit(Instant now, MemberId leader, const raft::InstallSnapshot& piece) {
  if (!receiver_.is_idle()) return true;  // a partial file already occupies some of the room
  if (excess(piece.size) == 0) {
    stop_waiting();
    return true;
  }
  refused_ = SnapshotFile{piece.snapshot.index, piece.size, piece.digest};
  next_report_ = now;
  logging_.write(LogLevel::kWarn, "snapshot_refused",
                 {{"index", piece.snapshot.index},
                  {"error",
                   "the leader's snapshot does not fit on the disk; free some space, or delete keys and "
                   "compact. The transfer then starts automatically"},
                  {"needed_bytes", piece.size},
                  {"available_bytes", store_.room_bytes()}});
  driver_.send(leader, raft::InstallReply{piece.snapshot.index, 0, true});
  return false;
}

void SnapshotSpace::run(Instant now, Index applied) {
  // The file may be the cause of the shortage.
  if (is_low()) receiver_.cancel("disk space is low");
  if (!refused_ || now < next_report_) return;
  const bool is_needed = applied < refused_->index || store_.is_damaged();
  const std::uint64_t room = store_.room_bytes();
  if (!is_needed || refused_->size <= room) return stop_waiting();
  next_report_ = now + report_interval_;
  if (const MemberId leader = driver_.status().leader; leader && driver_.role() != raft::Role::kLeader)
    driver_.send(leader, raft::InstallReply::room_report(room));
}

std::uint64_t SnapshotSpace::excess(std::uint64_t bytes) const {
  return bytes - std::min(bytes, store_.room_bytes());
}

void SnapshotSpace::stop_waiting() {
  refused_.reset();
  next_report_ = kNever;
}

}  // namespace holdfast::node
