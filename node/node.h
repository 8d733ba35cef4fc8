#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/logging.h"
#include "base/result.h"
#include "base/time.h"
#include "node/bounds.h"
#include "node/condition.h"
#include "node/counters.h"
#include "node/dry_run.h"
#include "node/freshness.h"
#include "node/grants.h"
#include "node/history/history_limits.h"
#include "node/history/past_reads.h"
#include "node/leader/keep_alives.h"
#include "node/leader/leader_waiters.h"
#include "node/memory/memory_status.h"
#include "node/options.h"
#include "node/ports/checkpoint_store.h"
#include "node/ports/log_store.h"
#include "node/ports/loop.h"
#include "node/ports/snapshot_store.h"
#include "node/ports/storage_use.h"
#include "node/ports/transport.h"
#include "node/watch/change_tracker.h"
#include "node/watch/watch_hub.h"
#include "node/write_pace.h"
#include "raft/core.h"
#include "state/command.h"
#include "state/machine.h"
#include "state/reply.h"

/// One replica: drives the raft core, persists, sends, applies, answers reads, feeds watchers. It owns no
/// socket, file, thread or clock: those are its ports. Thread: everything here runs on its loop.
namespace holdfast::node {

struct Ports {
  Loop& loop;
  LogStore& log_store;
  CheckpointStore& checkpoint_store;
  SnapshotStore& snapshot_store;
  Transport& transport;
  LogSink& logging;
};

class Node {
 public:
  Node(Options options, Ports ports, raft::Restored restored, std::unique_ptr<state::Machine> machine);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Begins to take part.
  void start();

  // --- From the rim ---
  void on_alarm();
  void receive(raft::Message message);
  /// A handshake succeeded; the member says where clients reach it, which data directory it has, and the
  /// highest feature level that the cluster may have for it.
  void peer_connected(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                      std::uint16_t feature_level = state::kSupportedLevel);
  /// A member wants to connect, and says this of itself, whether or not it is let in.
  void peer_greeted(raft::PeerInfo info);
  void peer_lost(MemberId member);
  /// What the watcher of the disk says. With less than enough this member hands leadership over to one that
  /// has more, if there is one, and refuses what would store much; see raft::DiskSpace.
  void space_changed(Space space);
  /// Reports to the leader that this member may have unread renewals for the given time. Does nothing on the
  /// leader, which uses Options::busy_until.
  void report_overload(milliseconds busy);

  // --- Calls of the door (rpc/) ---

  /// Checks, stamps, encodes and proposes; `done` runs when the command was applied here.
  /// Errors: those of state::validate(), kNotLeader, kOverloaded, kDiskFull, kNotEnabled, kUnavailable,
  /// kStopping (it was not proposed); kNotCommitted (another entry took its place); kUnknown (the time is
  /// over, or leadership was lost, before its fate was known); or the machine's own.
  void propose(state::Operation operation, state::Stamp stamp, Duration timeout,
               Callback<void(state::Reply)> done, std::optional<state::Author> author = {});
  /// Runs the checks of propose(), as if the state had grown by `earlier`, and proposes nothing.
  /// Errors: those with which propose() would reject the transaction, except for DryRun::violations.
  Result<DryRun> dry_run(state::Transaction transaction, std::optional<state::Author> author,
                         const Growth& earlier);
  /// `ready` runs when a linearizable read may look at machine(). On any member: a follower asks its leader,
  /// and waits until it has applied as much.
  /// Errors: kNotLeader (nobody leads who is heard of), kUnavailable (not confirmed in time), kStopping.
  void linearizable_read(Duration timeout, Callback<void(Result<void>)> ready);
  /// Renews leases, once a majority has confirmed the leader since the call came. Only on the leader.
  /// `claims` is empty, or has an entry for each lease. Errors: as linearizable_read.
  void keep_alive(std::vector<LeaseId> leases, Duration timeout,
                  Callback<void(Result<std::vector<KeptAlive>>)> done, std::vector<ClaimBelief> claims = {},
                  IfUndecided if_undecided = IfUndecided::kWait);
  /// What is left of a lease by this leader's clock; the full TTL on a follower.
  milliseconds remaining(LeaseId lease) const;
  /// Runs `done` once a leader is known that is not silent, and where clients reach it, at once if so; or
  /// when the time is over (kUnavailable).
  void when_leader_known(Duration timeout, Callback<void(Result<LeaderInfo>)> done);

  /// Makes `target` the membership; `done` runs when it is committed and no longer joint, with the index of
  /// the entry that says so. Only on the leader. The timeline names `user` as the author.
  /// Errors: kNotLeader, kStopping, kChangeInProgress, kNotCaughtUp, kWouldLoseQuorum, kLimitExceeded,
  /// kInvalidArgument (nothing changed); kNotCommitted (another entry took its place); kUnknown.
  void change_membership(raft::Membership target, Duration timeout, Callback<void(Result<Index>)> done,
                         std::string user = {});
  /// Hands leadership to that voter; `done` runs when this member knows that it leads. Only on the leader.
  /// Errors: kNotLeader, kStopping, kChangeInProgress (being handed over already), kMemberNotFound (no
  /// voter), kUnavailable (it did not take over in time).
  void transfer_leadership(MemberId to, Duration timeout, Callback<void(Result<void>)> done);

  Grants& grants();
  WatchHub& watches();
  ChangeTracker& changes();
  const state::Machine& machine() const;
  /// The endpoint to give to clients for a member. Returns: an empty string if it is unknown or may be
  /// outdated.
  std::string client_endpoint(MemberId member) const;
  /// What machine() does not have: the configuration as it was.
  PastReads& past_reads();
  /// Cluster time as of now: what held_ms and waiting_ms count in.
  ClusterTime cluster_time() const;
  /// For how much longer a restored cluster grants no locks. Only the leader knows.
  std::optional<milliseconds> lock_pause_left() const;
  WallTime wall_time() const;  ///< see WallClock
  /// How far this member's clock is ahead of the other members' clocks.
  milliseconds clock_skew() const;

  /// Writes a checkpoint of all that is applied here by now, as soon as it can; `done` runs once there is
  /// one, and never if this member stops before. The rows of the configuration may lag behind its history.
  /// Errors: kDiskFull.
  void write_checkpoint(Callback<void(Result<void>)> done);

  // --- For people ---
  MemberId id() const;
  raft::Status status() const;
  const raft::Membership& membership() const;
  /// Whether membership() is committed and not joint.
  bool is_membership_settled() const;
  std::optional<LeaderInfo> leader() const;
  Freshness freshness() const;
  /// How far the others are; empty on any but the leader.
  std::vector<raft::FollowerStatus> followers() const;
  /// Names of the founders who have not said that they are new: a new cluster waits for them. Empty: it does
  /// not wait.
  std::vector<std::string> awaited_founders() const;
  bool is_leader() const;
  /// It leads, and has applied all that earlier leaders committed, and the migration.
  bool is_serving_leader() const;
  /// The newest that it knows.
  Term term() const;
  /// What keeps this member from doing its part, the gravest first; none: it is healthy.
  std::vector<Condition> conditions() const;
  /// This member can send to that one.
  bool reaches(MemberId member) const;
  /// The highest feature level that the cluster may have for this member. Constant.
  std::uint16_t announced_level() const;
  /// How much history this member would keep as the leader; both are set, zero: no limit.
  HistoryLimits history_limits() const;
  /// What callers and watchers make it hold. Costs a look at each watcher.
  Held held() const;
  MemoryStatus memory() const;
  WritePace write_pace() const;
  const Counters& counters() const;
  /// Of the entry whose command is being answered.
  LogTimes::Times log_times() const;

  /// Hands leadership over if it has it, refuses new calls, answers what is in the log when its fate is
  /// known, fails all else that waits, and writes a last checkpoint; then runs `done`. Gives up handing over
  /// after an election timeout, and waiting for the log after another.
  void stop(Callback<void()> done);
  /// This member has lost its files. It immediately and permanently stops leading, voting and acknowledging.
  /// machine() then contains every entry that the member knows to be committed. `reason` continues the words
  /// "this member". Requires: the member has loaded its state.
  void withdraw(std::string reason);
  /// stop() or withdraw() was called: whoever asks had better ask another member.
  bool is_stopping() const;
  Error stopping_error() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::node
