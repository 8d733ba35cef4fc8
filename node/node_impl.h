#pragma once

#include "base/limits.h"
#include "node/checkpoint/checkpoint_repair.h"
#include "node/checkpoint/checkpointer.h"
#include "node/checkpoint/log_sender.h"
#include "node/checkpoint/snapshot_receiver.h"
#include "node/checkpoint/snapshot_sender.h"
#include "node/checkpoint/snapshot_space.h"
#include "node/disk_guard.h"
#include "node/driver.h"
#include "node/leader/epoch_start.h"
#include "node/leader/leader_duties.h"
#include "node/leader/rule_guard.h"
#include "node/leader/timeline_duty.h"
#include "node/lifetime.h"
#include "node/member_directory.h"
#include "node/membership_calls.h"
#include "node/memory/memory_quota.h"
#include "node/memory/scope_quotas.h"
#include "node/migration/migration.h"
#include "node/migration/user_setup.h"
#include "node/node.h"
#include "node/proposals.h"
#include "node/reads.h"
#include "node/shutdown.h"
#include "node/state_comparison.h"
#include "node/status_reporter.h"
#include "node/wall_clock.h"

namespace holdfast::node {

/// Connects the parts of a node. Only a leader that has applied its own no-op and the migration proposes the
/// commands of clients, answers renewals and expires leases.
class Node::Impl final : public DriverListener {
 public:
  Impl(Options options, Ports ports, raft::Restored restored, std::unique_ptr<state::Machine> machine);

 private:
  friend class Node;  // passes its inputs to the functions below, and answers its queries from the parts

  // Inputs from the server.
  void start();
  void stop(Callback<void()> done);
  void on_alarm();
  void receive(raft::Message message);
  void peer_connected(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                      std::uint16_t feature_level);
  void peer_greeted(raft::PeerInfo info);
  void peer_lost(MemberId member);
  void space_changed(Space space);
  void report_overload(milliseconds busy);

  // Calls of clients.
  void propose(state::Command&& command, Duration timeout, Proposals::Done done);
  Result<DryRun> dry_run(state::Command command, const Growth& earlier);
  void linearizable_read(Duration timeout, Reads::Ready ready);
  void keep_alive(std::vector<LeaseId> leases, std::vector<ClaimBelief> claims, Duration timeout,
                  KeepAlives::Done done, IfUndecided if_undecided);
  void when_leader_known(Duration timeout, LeaderWaiters::Done done);
  void change_membership(raft::Membership target, Duration timeout, MembershipCalls::Changed done,
                         std::string user);
  void transfer_leadership(MemberId to, Duration timeout, MembershipCalls::Transferred done);
  void write_checkpoint(Callback<void(Result<void>)> done);

  // Into the log.
  void propose_duty(state::Operation operation, Callback<void()> settled);
  Result<void> enqueue(state::Command& command, std::optional<Duration> timeout, Proposals::Done& done,
                       const NetEffect* net = nullptr);
  Error rejection(const state::Command& command, Error error) const;
  static Error migration_error();
  static Error new_leader_error();
  void post_flush();
  void flush();
  void proposals_accepted(raft::Accepted where) override { proposals_.accepted(where); }
  void proposals_refused(const Error& why) override;

  // From the log into the state machine.
  void log_durable() override { checkpointer_.log_durable(); }
  Duration time_to_apply(const raft::Entry& entry) override;
  void apply(const raft::Entry& entry) override;
  state::Applied apply_to_machine(const raft::Entry& entry);
  state::Applied apply_command(const raft::Entry& entry);
  void publish(const state::Events& events);
  void ends_decided(const std::vector<LeaseId>& leases);
  void slice_applied(Instant begun) override;

  // Reads.
  void leadership_confirmed(std::uint64_t id, Index read_index) override;
  void leadership_unconfirmed(std::uint64_t id) override {
    reads_.unconfirmed(now(), id, directory_.not_leader());
  }
  void serve_reads();

  // Leadership and membership.
  void role_changed(const raft::RoleChanged& change) override;
  void start_leading();
  void stop_leading();
  void notify_leader_waiters();
  void membership_changed(const raft::Membership& membership) override;

  // Snapshots.
  void snapshot_needed() override { run_sender(); }
  void run_sender();
  std::optional<Index> needed_by_senders() const;
  void send_from_disk(MemberId to, Index previous, Term previous_term, std::vector<raft::Entry> entries);
  void piece_answered(MemberId from, const raft::InstallReply& reply) override;
  void piece_received(MemberId from, raft::InstallSnapshot piece) override;
  bool receive_for_repair(raft::Message& message);
  void grant_repair(MemberId member, const raft::Repair& request);
  void snapshot_received(const raft::Snapshot& snapshot);
  void install(const raft::Snapshot& snapshot);
  void replace_machine(const raft::Snapshot& snapshot, state::Machine& fresh);
  void reload(const raft::Snapshot& snapshot);
  void give_up_install(bool has_failed);

  // Faults after which nothing more is applied.
  void send_digest(Index index);
  void check_state();
  void outdated(const Error& error);
  void diverged() override;
  void halt(const std::function<void(const Error&)>& handler, const Error& error);

  // Background work.
  void settle();
  void check_memory();

  Instant now() const { return ports_.loop.now(); }
  static Instant deadline_of(Duration timeout, Instant now) {
    return now + std::min<Duration>(timeout, limits::kMaxCallTimeout);
  }
  ClusterTime cluster_time(Instant now) const {
    return is_serving_leader_ ? cluster_clock_.at(now) : machine_->time();
  }
  WallTime wall_time() const { return wall_clock_.at(ports_.loop.recent()); }
  bool is_leader() const { return driver_.role() == raft::Role::kLeader; }
  bool awaits_users() const { return options_.initial_users && precedes_user_setup(*machine_); }
  bool is_migration_due() const {
    return leads_migration_ && !migration_.is_in_progress() && !shutdown_.has_begun();
  }
  bool retries_flush() const { return is_serving_leader_ ? flush_delayed_ : is_migration_due(); }
  bool may_do_duties() const;
  bool leader_is_silent() const;
  Instant next_probe() const;  ///< of the freshness
  Facts facts() const;

  // Constant after construction.
  const Options options_;
  const Ports ports_;
  const std::uint16_t announced_level_;

  // The parts, owned by the loop.
  Counters counters_;
  std::unique_ptr<state::Machine> machine_;
  Driver driver_;
  LeaseClock lease_clock_;
  ClusterClock cluster_clock_;
  WallClock wall_clock_;
  Credits credits_;
  ScopeQuotas scope_quotas_{*machine_, credits_};
  RuleGuard rule_guard_{*machine_};
  Proposals proposals_;
  MemoryQuota memory_{options_.name, options_.bounds.memory, *machine_, credits_, ports_.logging};
  EpochStart epoch_start_{proposals_, options_.raft.seed};
  Migration migration_{options_, *machine_, proposals_, ports_.logging};
  Reads reads_;
  KeepAlives keep_alives_{lease_clock_, counters_.leases_renewed};
  Grants grants_;
  LeaderWaiters leader_waiters_;
  MembershipCalls membership_calls_;
  LeaderDuties duties_;
  TimelineDuty timeline_{options_.name, *machine_, counters_, ports_.logging};
  PastReads past_reads_{*machine_, ports_.checkpoint_store, ports_.loop};
  WatchHub watches_{*machine_, ports_.checkpoint_store, ports_.loop, options_.bounds, &past_reads_.index()};
  ChangeTracker changes_{*machine_};
  Checkpointer checkpointer_;
  Shutdown shutdown_;
  LogSender log_sender_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  SnapshotSpace snapshot_space_{options_.raft.election_timeout, driver_, ports_.checkpoint_store, receiver_,
                                ports_.logging};
  CheckpointRepair repair_{{options_.raft.self, options_.raft.election_timeout, options_.snapshot_patience,
                            options_.raft.lacks_state, options_.repair_not_before},
                           *machine_,
                           driver_,
                           ports_.checkpoint_store,
                           receiver_,
                           snapshot_space_,
                           ports_.logging};
  RepairGrants repair_grants_{options_.raft.election_timeout};
  DiskGuard disk_{options_, *machine_, driver_, sender_, repair_, shutdown_, ports_.logging};
  StateComparison comparison_;
  MemberDirectory directory_{options_, *machine_, driver_};
  LeaderContact contact_{options_.raft.self, options_.raft.election_timeout};
  ClusterObserver observer_{options_, driver_, contact_, *machine_};
  Backlog backlog_;
  StatusReporter reporter_{driver_, counters_, ports_.logging, [this] { return facts(); }};

  // The replica's own state, owned by the loop.
  raft::Role role_ = raft::Role::kFollower;  // as of the last role_changed(), like term_
  Term term_;
  bool started_ = false, leads_migration_ = false, is_serving_leader_ = false, halted_ = false;
  bool flush_posted_ = false, flush_delayed_ = false;
  Instant alarm_ = kNever;
  Instant settled_at_;           // the last settle()
  Instant settle_due_ = kNever;  // the next settle(), unless the process is paused
  Lifetime lifetime_;
};

}  // namespace holdfast::node
