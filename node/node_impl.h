#pragma once

#include "node/checkpoint/checkpointer.h"
#include "node/checkpoint/snapshot_receiver.h"
#include "node/checkpoint/snapshot_sender.h"
#include "node/driver.h"
#include "node/history/history_compaction.h"
#include "node/leader/first_commands.h"
#include "node/leader/leader_duties.h"
#include "node/leader/timeline_duty.h"
#include "node/leader/user_setup.h"
#include "node/lifetime.h"
#include "node/membership_calls.h"
#include "node/memory/memory_quota.h"
#include "node/node.h"
#include "node/proposals.h"
#include "node/reads.h"
#include "node/state_comparison.h"
#include "node/wall_clock.h"

namespace holdfast::node {

/// Connects the parts of a node. Only a leader that has applied its own no-op proposes commands, answers
/// renewals and expires leases.
class Node::Impl final : public DriverListener {
 public:
  Impl(Options options, Ports ports, raft::Restored restored, std::unique_ptr<state::Machine> machine);

  // As in node.h.
  void start();
  void on_alarm();
  void receive(raft::Message message);
  void peer_connected(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                      std::uint16_t feature_level);
  void peer_greeted(raft::PeerInfo info);
  void peer_lost(MemberId member);
  void space_changed(Space space);
  void report_overload(milliseconds busy);
  void propose(state::Command&& command, Duration timeout, Proposals::Done done);
  void linearizable_read(Duration timeout, Reads::Ready ready);
  void keep_alive(std::vector<LeaseId> leases, std::vector<ClaimBelief> claims, Duration timeout,
                  KeepAlives::Done done);
  void when_leader_known(Duration timeout, LeaderWaiters::Done done);
  void change_membership(raft::Membership target, Duration timeout, MembershipCalls::Changed done,
                         std::string user);
  void transfer_leadership(MemberId to, Duration timeout, MembershipCalls::Transferred done);
  void write_checkpoint(Callback<void()> durable);
  void stop(Callback<void()> done);

  milliseconds remaining(LeaseId lease) const;
  ClusterTime cluster_time() const;
  WallTime wall_time() const;
  std::optional<LeaderInfo> leader() const;
  bool is_stopping() const { return stopping_; }
  bool is_leader() const { return driver_.role() == raft::Role::kLeader; }
  bool is_serving_leader() const { return is_serving_leader_; }
  Term term() const { return driver_.term(); }
  std::uint16_t announced_level() const { return announced_level_; }
  const Driver& driver() const { return driver_; }
  const raft::Membership& membership() const { return driver_.membership(); }
  MemberId id() const { return options_.raft.self; }
  std::vector<std::string> awaited_founders() const { return names(driver_.awaited_founders()); }
  bool awaits_users() const { return options_.initial_users && precedes_user_setup(*machine_); }
  HistoryLimits history_limits() const { return limits_of(options_.history, *machine_); }
  Freshness freshness() const { return contact_.freshness(now()); }
  milliseconds clock_skew() const { return wall_clock_.skew(); }
  Held held() const;
  MemoryStatus memory() const { return memory_.status(); }
  const Counters& counters() const { return counters_; }
  Facts facts() const;
  std::string client_endpoint(MemberId member) const;
  bool reaches(MemberId member) const { return reached_.contains(member); }
  const state::Machine& machine() const { return *machine_; }
  PastReads& past_reads() { return past_reads_; }
  Grants& grants() { return grants_; }
  WatchHub& watches() { return watches_; }
  ChangeTracker& changes() { return changes_; }

 private:
  // What the driver tells: replica side of the node (node_impl.cc).
  void role_changed(const raft::RoleChanged& change) override;
  void proposals_accepted(raft::Accepted where) override { proposals_.accepted(where); }
  void proposals_refused(const Error& why) override;
  void leadership_confirmed(std::uint64_t id, Index read_index) override;
  void leadership_unconfirmed(std::uint64_t id) override { reads_.unconfirmed(now(), id, not_leader()); }
  Duration time_to_apply(const raft::Entry& entry) override;
  void apply(const raft::Entry& entry) override;
  void slice_applied(Instant begun) override;
  void log_durable() override { checkpointer_.log_durable(); }
  void diverged() override;
  void membership_changed(const raft::Membership& membership) override;
  void piece_received(MemberId from, raft::InstallSnapshot piece) override;
  void piece_answered(MemberId from, const raft::InstallReply& reply) override;
  void snapshot_needed() override { sender_.run(now(), driver_.followers(), checkpointer_.newest()); }

  state::Reply reply_to(state::Applied applied);
  void stop_applying(const Error& not_understood);
  // Is this member's state what the others have? (node_comparison.cc)
  void compare_state(Index index);
  void digest_received(MemberId from, const raft::StateDigest& digest);
  void judge_state();
  void publish(const std::vector<state::Event>& events);
  void start_leading();
  void stop_leading();
  bool is_founding() const { return is_leader() && founding_wait_.is_on(); }
  void ends_decided(const std::vector<LeaseId>& leases);

  // Another member's checkpoint takes the place of this one's state (node_snapshots.cc).
  void checkpoint_received(const raft::Snapshot& snapshot);
  void install(const raft::Snapshot& snapshot);
  void installed(const raft::Snapshot& snapshot, state::Machine& fresh);
  void give_up_install(const Error* why);

  void look_at_followers();
  void hand_over_for_damage();
  void tell_why_it_waits();
  void log_feature_level();  // if it has changed

  // Memory and disk space (node_space.cc).
  void check_memory();
  void hand_over_for_space();
  MemberId voter_with_more_space() const;
  std::optional<Error> why_no_space(const state::Operation& operation, const state::Stamp& stamp) const;

  /// Whether a read may be served once its read index is applied. A new leader applies its no-op first.
  bool may_read() const;
  void serve_reads();
  Instant next_probe() const;  ///< of the freshness
  /// Runs `ready` once this member is known to have led since the call, and has applied what was committed
  /// then. For calls in no hurry. `weight`: see Reads::add_deferrable().
  void when_confirmed_with_others(Duration timeout, std::size_t weight, Reads::Ready ready);

  /// Encodes and queues. Errors: as Node::propose, without kNotLeader.
  Result<void> enqueue(state::Command&& unstamped, Instant deadline, bool bounded, Proposals::Done& done);
  void propose_duty(state::Operation operation, Callback<void()> settled);
  void post_flush();
  void flush();
  bool retries_flush() const { return is_serving_leader_ && (first_commands_.pressing() || flush_delayed_); }
  bool leader_is_silent() const;
  void tell_leader();
  void answer_the_last();
  void finish_stopping();
  void settle();  ///< to be called last, whenever something came in from outside
  Instant now() const { return ports_.loop.now(); }
  Instant deadline_of(Duration timeout) const;
  bool may_do_duties() const;
  Error not_leader() const;
  static Error stopping_error();
  std::string name_of(MemberId member) const;
  std::vector<std::string> names(const std::vector<MemberId>& members) const;

  // Constant after construction.
  const Options options_;
  const Ports ports_;
  const std::uint16_t announced_level_;

  // Owned by the loop.
  Counters counters_;
  std::unique_ptr<state::Machine> machine_;
  LeaseClock lease_clock_;
  ClusterClock cluster_clock_;
  WallClock wall_clock_;
  Proposals proposals_;
  MemoryQuota memory_;
  FirstCommands first_commands_;
  Reads reads_;
  KeepAlives keep_alives_;
  Grants grants_;
  LeaderWaiters leader_waiters_;
  LeaderDuties duties_;
  TimelineDuty timeline_{options_.name, *machine_, counters_, ports_.logging};
  FoundingWait founding_wait_;
  WatchHub watches_;
  ChangeTracker changes_{*machine_};
  PastReads past_reads_;
  Driver driver_;
  Checkpointer checkpointer_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  MembershipCalls membership_calls_;
  StateComparison comparison_;

  raft::Role role_ = raft::Role::kFollower;
  Term term_;
  LeaderContact contact_{options_.raft.self, options_.raft.election_timeout};
  MemberId last_leader_;  // stays while none is known
  Backlog backlog_;
  bool started_ = false, stopping_ = false, is_serving_leader_ = false;
  bool flush_posted_ = false, flush_delayed_ = false, told_rolled_back_ = false, told_doubt_ = false;
  std::string told_members_, told_founders_;  // what the log said last of who takes part, and is awaited
  Space space_;
  Instant hand_over_again_ = kNever;  // while space is low and this member leads
  bool halted_ = false;               // see Options::outdated and Options::state_differs
  Index disputed_;                    // the last entry as of which no majority agreed
  std::uint16_t logged_level_ = 0;
  Callback<void()> stopped_;
  Instant handing_over_until_ = kNever;  // while stopping as a leader
  Instant answering_until_ = kNever;     // then, while the fate of what is in the log is not known
  Instant alarm_ = kNever;
  std::map<MemberId, std::string> reached_;  // where clients reach the connected members, as they say
  std::map<MemberId, std::string>
      moved_endpoints_;  // likewise, and kept after a disconnect; only if has_moved
  Lifetime lifetime_;
};

}  // namespace holdfast::node
