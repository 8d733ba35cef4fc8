#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.h"
#include "base/logging.h"
#include "base/time.h"
#include "node/checkpoint/snapshot_receiver.h"
#include "node/checkpoint/snapshot_space.h"
#include "node/driver.h"
#include "node/ports/checkpoint_store.h"
#include "raft/messages.h"
#include "state/machine.h"

/// Replaces a damaged checkpoint with a snapshot from the leader.
///
///     damaged member                         leader
///     kWanted ---------------------------->  serves one member at a time
///     stops applying  <-------------------- kGranted
///     kReady, with its applied index ----->  writes a checkpoint above that index
///     installs the snapshot  <------------- the snapshot
///     kEnded ----------------------------->
///
/// The member keeps its log, term and vote, and continues to store entries. Both sides repeat their messages,
/// and give up when the other side is silent. A member that still works asks only if a second
/// checkpoint fits on its disk. An attempt consists of one transfer. A member that cannot continue without
/// a repair waits for disk space without a limit, because an exit would only cost the cluster its vote.
/// Ref: docs/internals/design.md#repair
namespace holdfast::node {

/// The damaged member's side.
class CheckpointRepair {
 public:
  struct Options {
    MemberId self;
    Duration ask_again;
    Duration patience;  ///< between two attempts; a snapshot may take ten times as long to start
    bool lacks_state;   ///< raft::Options::lacks_state
    Instant not_before;
  };
  static constexpr int kMaxFailures = 3;
  static constexpr int kMaxHandovers = 3;
  /// Damage that returns within this time means that the disk is faulty.
  static constexpr Duration kRepairInterval = std::chrono::hours(24);

  CheckpointRepair(Options options, const state::Machine& machine, Driver& driver,
                   const CheckpointStore& store, SnapshotReceiver& receiver, const SnapshotSpace& space,
                   LogSink& logging)
      : options_(options),
        machine_(machine),
        driver_(driver),
        store_(store),
        receiver_(receiver),
        space_(space),
        logging_(logging),
        not_before_(options.not_before) {}

  void run(Instant now);
  Instant due() const { return next_run_; }
  /// Requires: the message is from the leader of the current term.
  void receive(Instant now, raft::Repair::Step step);

  /// This member cannot continue without a repair, and no leader has started one in time.
  bool is_hopeless(Instant now) const;
  Instant not_before() const { return not_before_; }

  /// Only a follower can receive a snapshot.
  bool wants_handover(Instant now) const {
    return handovers_ < kMaxHandovers && now >= handover_from_ && is_wanted(now);
  }
  void handed_over(Instant now) {
    ++handovers_;
    handover_from_ = now + 3 * options_.ask_again;  // the target may have failed meanwhile
  }

  /// This member applies nothing until the snapshot is installed.
  bool is_running() const { return term_.has_value(); }
  /// Whether the snapshot repairs this member although its log already contains the snapshot's entries.
  bool takes(const raft::Snapshot& snapshot) const {
    return is_running() && snapshot.index > applied() && driver_.has_committed(snapshot);
  }
  /// A piece of any snapshot has arrived.
  void extend_deadline(Instant now) { deadline_ = now + kPatienceFactor * options_.patience; }
  void does_not_fit(Instant now) {
    fail(now, "the leader's snapshot does not fit on the disk; free some space");
  }
  /// Of any snapshot.
  void installed(Instant now, Index index);
  void not_installed(Instant now) { fail(now, "the snapshot was not installed"); }

 private:
  static constexpr int kPatienceFactor = 10;

  Index applied() const { return options_.lacks_state ? committed_at_grant_ : machine_.applied(); }
  bool is_allowed() const;
  bool has_source() const;
  bool is_essential() const { return options_.lacks_state || store_.is_unwritable(); }
  /// An exit would lose the state, whereas the log can take writes and a backup can be made from memory.
  bool has_only_copy() const { return !options_.lacks_state && !has_source(); }
  bool has_room() const { return is_essential() || store_.size_bytes() <= store_.room_bytes(); }
  bool awaits_space() const { return is_essential() && space_.is_short(); }
  bool is_wanted(Instant now) const;
  std::uint64_t transfers() const { return receiver_.transfers() - transfers_at_grant_; }
  void supervise(Instant now);
  void report_room();
  void ask(Instant now);
  void fail(Instant now, const char* reason);
  void end();

  const Options options_;
  const state::Machine& machine_;
  Driver& driver_;
  const CheckpointStore& store_;
  SnapshotReceiver& receiver_;
  const SnapshotSpace& space_;
  LogSink& logging_;

  std::optional<Term> term_;  // of the leader that has granted the running repair
  Instant granted_at_;
  Index committed_at_grant_;
  std::uint64_t transfers_at_grant_ = 0;
  bool lacks_room_ = false;           // as last logged
  Instant waiting_since_ = kNever;    // for a repair without which this member cannot continue
  Instant deadline_;
  Instant next_run_ = kNever;
  Instant not_before_;
  Instant handover_from_;
  Term refused_in_;
  int failures_ = 0;
  int handovers_ = 0;
};

/// The leader's side.
class RepairGrants {
 public:
  explicit RepairGrants(Duration ask_again) : ask_again_(ask_again) {}

  /// Returns: the reply, if any.
  std::optional<raft::Repair> receive(Instant now, MemberId from, const raft::Repair& request,
                                      bool is_damaged);
  /// This member does not lead any more.
  void stop() { granted_.reset(); }

  /// The next checkpoint must be above this index.
  std::optional<Index> awaited(Index newest_checkpoint) const;
  /// Returns: `followers`, in which the member that is ready for the newest checkpoint needs a snapshot.
  std::vector<raft::FollowerStatus> with_repair(Instant now, std::vector<raft::FollowerStatus> followers,
                                                Index newest_checkpoint) const;

 private:
  struct Grant {
    MemberId member;
    Instant until;
    std::optional<Index> applied;
  };

  const Duration ask_again_;
  std::optional<Grant> granted_;
};

}  // namespace holdfast::node
