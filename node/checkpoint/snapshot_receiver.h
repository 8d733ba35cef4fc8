#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/ids.h"
#include "base/logging.h"
#include "node/lifetime.h"
#include "node/ports/snapshot_store.h"
#include "raft/messages.h"
#include "state/machine.h"

/// A follower's side of snapshot_sender.h: puts the pieces into the store's file, says what it wants next,
/// and tells when the file is whole.
///
///     idle --a piece of some image--> beginning --the store knows where to go on--> receiving
///      ^                                                                            |  whole
///      +-------- install(), given_up() <---- whole(snapshot) is told <--------------+
///
/// A piece of another checkpoint restarts it, unless that checkpoint is older: it was overtaken on its way.
/// Pieces that come while one is being installed are answered and not looked at.
namespace holdfast::node {

class SnapshotReceiver {
 public:
  using Reply = std::function<void(MemberId, raft::InstallReply)>;
  /// The file is whole: install() or given_up() must follow.
  using Whole = std::function<void(const raft::Snapshot&)>;
  /// Of pieces that the store has not written yet; more are dropped, and sent again.
  static constexpr std::size_t kMaxBytesWaiting = 8 << 20;

  SnapshotReceiver(SnapshotStore& store, LogSink& logging, Reply reply, Whole whole);
  SnapshotReceiver(const SnapshotReceiver&) = delete;
  SnapshotReceiver& operator=(const SnapshotReceiver&) = delete;

  /// Requires: it comes from the leader of the current term, and this member can use its image.
  void receive(MemberId from, raft::InstallSnapshot piece);
  /// Has the store install the complete file and load a machine from it. On success, `done` swaps that
  /// machine with the node's. The machine is null if its large values would have exceeded `max_bytes`.
  /// On failure, given_up() must follow.
  void install(std::uint16_t feature_level, std::uint64_t max_bytes,
               Callback<void(const Result<void>&, state::Machine*)> done);
  /// Removes the file. `refuse`: the checkpoint was damaged, the leader is to send another.
  void given_up(bool refuse);
  /// Refuses the snapshot that is being received, if any, and removes its file.
  void cancel(const char* reason);

  /// How many transfers have begun.
  std::uint64_t transfers() const { return number_; }
  bool is_idle() const { return state_ == State::kIdle; }
  bool is_installing() const { return state_ == State::kInstalling; }

 private:
  enum class State { kIdle, kBeginning, kReceiving, kInstalling };
  void begin(MemberId from, const raft::InstallSnapshot& piece);
  void begun(std::uint64_t number, Result<std::uint64_t> next_offset);
  void written(std::uint64_t number, std::size_t bytes, Result<std::uint64_t> next_offset);
  void tell(std::uint64_t wanted);
  void go_on();
  void refuse(const Error& why);

  // Constant after construction.
  SnapshotStore& store_;
  LogSink& logging_;
  const Reply reply_;
  const Whole whole_;

  // Owned by the loop.
  State state_ = State::kIdle;
  MemberId from_;
  raft::Snapshot snapshot_;
  SnapshotFile file_;
  std::uint64_t number_ = 0;       // counts files begun: what an earlier one's calls bring is not looked at
  std::uint64_t next_offset_ = 0;  // as the store last said
  std::uint64_t handed_over_ = 0;  // to the store, written or not
  std::size_t bytes_waiting_ = 0;  // of all files
  Lifetime lifetime_;
};

}  // namespace holdfast::node
