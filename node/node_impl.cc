#include "node/node_impl.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/random.h"
#include "base/seeded_bug.h"

/// The path of a write: propose(), enqueue(), flush(), the driver and the Raft core, apply(), publish().
namespace holdfast::node {

namespace {

// Before commands that were rejected or delayed are proposed again.
constexpr milliseconds kRetryPause{10};
// A healthy leader on a busy machine may miss this many heartbeats.
constexpr int kSilentHeartbeats = 3;
// A process whose alarm is this late was paused. A shorter delay is covered by Options::busy_until.
constexpr milliseconds kMinProcessPause{500};
// Enough to spread the members' checkpoints apart within a few rounds.
constexpr std::size_t kCheckpointSpreadPercent = 25;

SnapshotSender::Options sender_options(const Options& options) {
  SnapshotSender::Options sender;
  sender.piece_bytes = options.snapshot_piece_bytes;
  sender.patience = options.snapshot_patience;
  sender.install_patience = 20 * options.snapshot_patience;
  sender.ask_again = options.raft.election_timeout;
  sender.silence = 2 * options.raft.election_timeout;
  return sender;
}

/// Whether a checkpoint is overdue, and would free memory.
bool is_saving(const Checkpointer& checkpointer, Index applied) {
  return checkpointer.backlog() != Checkpointer::Backlog::kNormal && applied > checkpointer.newest();
}

/// Whether a follower that waits for a checkpoint accepts no more entries. With little disk space, the
/// checkpoint may itself be waiting for a delete.
bool is_log_full(const Driver& driver, const Bounds& bounds) {
  return driver.log_bytes() > bounds.checkpoint_backlog_bytes &&
         driver.disk_space() == raft::DiskSpace::kEnough;
}

}  // namespace

Node::Impl::Impl(Options options, Ports ports, raft::Restored restored,
                 std::unique_ptr<state::Machine> machine)
    : options_(std::move(options)),
      ports_(ports),
      announced_level_(options_.hold_feature_level ? std::max(machine->feature_level(), kOldestServedLevel)
                                                   : options_.feature_level),
      machine_(std::move(machine)),
      driver_(options_.raft, std::move(restored), {ports.loop, ports.log_store, ports.transport}, *this),
      wall_clock_(
          options_, *machine_, ports.logging,
          [this]() -> const raft::Membership& { return driver_.membership(); },
          [this](MemberId to, raft::ClockReading reading) { driver_.send(to, reading); }),
      proposals_([this](const std::vector<LeaseId>& leases) { ends_decided(leases); }, options_.bounds),
      duties_(
          *machine_, lease_clock_, cluster_clock_,
          [this]() -> const raft::Membership& { return driver_.membership(); },
          [this](state::Operation operation, Callback<void()> settled) {
            propose_duty(std::move(operation), std::move(settled));
          },
          options_.history, [this] { return wall_clock_.at(now()); }, options_.busy_until,
          options_.last_known_age, options_.unreachable_after),
      checkpointer_(
          {{options_.checkpoint_interval, options_.checkpoint_after_bytes, kCheckpointSpreadPercent,
            Random(options_.raft.seed).next()},
           {options_.log_entries_kept, options_.log_bytes_kept},
           options_.checkpoint_config_rows,
           options_.checkpoint_config_bytes,
           options_.history_memory_bytes,
           options_.bounds.checkpoint_backlog_bytes},
          ports.loop, ports.checkpoint_store, *machine_, driver_, ports.logging,
          [this] { return needed_by_senders(); }, [this] { return past_reads_.index().needed(); }),
      shutdown_(options_.raft.election_timeout, driver_, proposals_, membership_calls_, checkpointer_,
                [this](const Error& error) {
                  reads_.fail_all(error);
                  keep_alives_.fail_all(error);
                  grants_.fail_all(error);
                  leader_waiters_.fail_all(error);
                }),
      log_sender_(
          {options_.raft.max_append_bytes, options_.raft.election_timeout, 2 * options_.raft.election_timeout,
           options_.snapshot_patience},
          ports.log_store,
          [this](Index index) {
            const std::optional<raft::Snapshot> checkpoint = checkpointer_.snapshot_at(index);
            return checkpoint ? std::optional(checkpoint->term) : std::nullopt;
          },
          std::bind_front(&Impl::send_from_disk, this),
          [this] {
            ports_.loop.post(lifetime_.guard([this] {
              run_sender();
              settle();
            }));
          }),
      sender_(
          sender_options(options_), ports.snapshot_store, ports.logging,
          [this](Index index) { return checkpointer_.snapshot_at(index); },
          [this](MemberId to, raft::InstallSnapshot piece) { driver_.send(to, std::move(piece)); }),
      receiver_(
          ports.snapshot_store, ports.logging,
          [this](MemberId to, const raft::InstallReply& reply) { driver_.send(to, reply); },
          [this](const raft::Snapshot& snapshot) { snapshot_received(snapshot); }) {
  duties_.member_reached(options_.raft.self, options_.client_endpoint, announced_level_);
}

// --- Inputs from the server ---

void Node::Impl::start() {
  started_ = true;
  contact_.start(now());
  if (options_.raft.lacks_state) {
    checkpointer_.suspend([] {});
    repair_.run(now());
  } else {
    reporter_.report_feature_level(machine_->feature_level(), announced_level_);
    checkpointer_.start();
    past_reads_.index().start();
  }
  ports_.transport.set_members(driver_.everybody(machine_->applied()), driver_.membership_index());
  settle();
}

void Node::Impl::stop(Callback<void()> done) {
  shutdown_.begin(now(), std::move(done));
  if (!started_) return shutdown_.finish();
  settle();
}

void Node::Impl::on_alarm() {
  alarm_ = kNever;
  driver_.tick_if_due();
  proposals_.expire(now());
  reads_.expire(now());
  if (is_leader()) contact_.heard(now());
  if (is_leader() && !driver_.status().own_term_committed) contact_.leader_is_starting(now());
  if (next_probe() <= now()) driver_.confirm_leadership(reads_.ask(now()));
  wall_clock_.run(now());
  if (const auto right = may_do_duties() ? wall_clock_.take_correction(now()) : std::nullopt)
    propose_duty(state::CorrectWallTime{*right}, [] {});
  if (reads_.can_ask(now())) post_flush();
  keep_alives_.expire(now());
  leader_waiters_.expire(now());
  watches_.run();
  membership_calls_.expire(now());
  checkpointer_.release_if_stuck();
  if (!shutdown_.has_begun()) checkpointer_.run_if_due();
  if (retries_flush()) post_flush();
  check_memory();
  if (std::min(sender_.due(), log_sender_.due()) <= now()) run_sender();
  if (!shutdown_.has_begun() && !halted_) {
    snapshot_space_.run(now(), machine_->applied());
    repair_.run(now());
    if (repair_.is_hopeless(now()))
      halt(options_.unrepairable, {Errc::kCorrupt, "no other member has replaced the damaged checkpoint"});
  }
  disk_.run(now());
  reporter_.report_waiting();
  if (!shutdown_.withdrawal())
    reporter_.report_quorum(contact_.freshness(now()).leaderless, options_.raft.election_timeout);
  if (shutdown_.due() <= now()) shutdown_.finish();
  settle();
}

void Node::Impl::receive(raft::Message message) {
  if (const auto* reading = std::get_if<raft::ClockReading>(&message.body))
    return wall_clock_.receive(message.from, *reading, now());
  if (const auto* report = std::get_if<raft::OverloadReport>(&message.body))
    return duties_.member_overloaded(now(), milliseconds(report->busy_ms));
  if (message.from == contact_.leader()) {
    contact_.heard(now());
    if (const auto* handover = std::get_if<raft::TimeoutNow>(&message.body))
      observer_.handover_received(message.term, handover->why);
    if (auto* append = std::get_if<raft::AppendEntries>(&message.body)) {
      if (disk_.follows_while_short(ports_.checkpoint_store, *append)) append->spares_space = true;
      // The leader treats dropped entries as lost, and sends them again after a heartbeat.
      const bool awaits_checkpoint =
          repair_.is_running() || options_.raft.lacks_state || is_saving(checkpointer_, machine_->applied());
      if (!append->entries.empty() && awaits_checkpoint && is_log_full(driver_, options_.bounds)) return;
    }
  }
  if (receive_for_repair(message)) return settle();
  if (const auto* digest = std::get_if<raft::StateDigest>(&message.body)) {
    if (comparison_.hear(message.from, *digest))
      driver_.send(message.from, raft::StateDigest{comparison_.own().index, comparison_.own().digest, true});
    return check_state();
  }
  if (const auto* append = std::get_if<raft::AppendEntries>(&message.body);
      append && message.term >= term_ &&
      driver_.term_at(append->commit).value_or(message.term) < message.term)
    contact_.leader_is_starting(now());
  if (const auto* reply = std::get_if<raft::AppendReply>(&message.body);
      reply && !reply->accepted && message.term == term_)
    log_sender_.rejected(message.from, reply->index);
  driver_.receive(std::move(message));
  notify_leader_waiters();
  // An acknowledgement may complete a snapshot transfer.
  if (sender_.busy() || log_sender_.busy()) run_sender();
  settle();
}

void Node::Impl::peer_connected(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                                std::uint16_t feature_level) {
  directory_.connected(member, client_endpoint);
  memory_.member_connected(member, info.memory, driver_.membership());
  duties_.member_reached(member, std::move(client_endpoint), feature_level);
  driver_.peer_connected(member, std::move(info));
  sender_.connected(now(), member);
  wall_clock_.peer_connected(member, now());
  notify_leader_waiters();
  settle();
}

void Node::Impl::peer_greeted(raft::PeerInfo info) {
  driver_.peer_greeted(std::move(info));
  settle();
}

void Node::Impl::peer_lost(MemberId member) {
  directory_.lost(member);
  observer_.member_disconnected(member, now());
  duties_.member_lost(member);
  wall_clock_.peer_lost(member);
  driver_.peer_lost(member);
  settle();
}

void Node::Impl::space_changed(Space space) {
  disk_.space_changed(space, now());
  settle();
}

void Node::Impl::report_overload(milliseconds busy) {
  const MemberId leader = contact_.leader();
  if (!leader || is_leader()) return;
  driver_.send(leader, raft::OverloadReport{static_cast<std::uint32_t>(busy.count())});
}

// --- Calls of clients ---

void Node::Impl::linearizable_read(Duration timeout, Reads::Ready ready) {
  if (HOLDFAST_SEEDED_BUG(read_without_asking) && is_serving_leader_) return ready({});
  if (shutdown_.has_begun()) return ready(fail(shutdown_.error()));
  if (!is_leader() && (!contact_.leader() || leader_is_silent())) return ready(fail(directory_.not_leader()));
  reads_.add(deadline_of(timeout, now()), std::move(ready));
  post_flush();
}

void Node::Impl::keep_alive(std::vector<LeaseId> leases, std::vector<ClaimBelief> claims, Duration timeout,
                            KeepAlives::Done done, IfUndecided if_undecided) {
  const Instant deadline = deadline_of(timeout, now());
  if (HOLDFAST_SEEDED_BUG(keepalive_before_the_no_op) && is_leader() && !is_serving_leader_) {
    lease_clock_.start(machine_->leases(), now());
    return keep_alives_.renew(judge_claims(*machine_, leases, claims, cluster_time(now())), deadline, now(),
                              std::move(done));
  }
  const std::size_t weight = leases.size();
  auto ready = [this, leases = std::move(leases), claims = std::move(claims), deadline, if_undecided,
                done = std::move(done)](Result<void> confirmed) mutable {
    if (!confirmed) return done(fail(confirmed.error()));
    keep_alives_.renew(judge_claims(*machine_, leases, claims, cluster_time(now())), deadline, now(),
                       std::move(done), if_undecided);
  };
  if (HOLDFAST_SEEDED_BUG(keepalive_without_asking) && is_serving_leader_) return ready({});
  if (shutdown_.has_begun()) return ready(fail(shutdown_.error()));
  if (!is_leader()) return ready(fail(directory_.not_leader()));
  reads_.add_deferrable(deadline, weight, std::move(ready));
  if (reads_.can_ask(now())) return post_flush();
  settle();
}

void Node::Impl::when_leader_known(Duration timeout, LeaderWaiters::Done done) {
  if (shutdown_.has_begun()) return done(fail(shutdown_.error()));
  leader_waiters_.add(deadline_of(timeout, now()), std::move(done));
  notify_leader_waiters();
  settle();
}

void Node::Impl::change_membership(raft::Membership target, Duration timeout, MembershipCalls::Changed done,
                                   std::string user) {
  if (shutdown_.has_begun()) return done(fail(shutdown_.error()));
  if (!is_leader()) return done(fail(directory_.not_leader()));
  if (needs_migration(*machine_)) return done(fail(migration_error()));
  const Instant deadline = deadline_of(timeout, now());
  Result<raft::Accepted> accepted = driver_.change_membership(std::move(target));
  if (accepted) timeline_.membership_requested(std::move(user));
  if (!accepted) {
    done(fail(accepted.error()));
  } else if (driver_.membership().is_joint() || machine_->applied() < accepted->first) {
    membership_calls_.changing(*accepted, deadline, std::move(done));
  } else {
    done(accepted->first);  // a cluster of one has committed it already
  }
  settle();
}

void Node::Impl::transfer_leadership(MemberId to, Duration timeout, MembershipCalls::Transferred done) {
  if (shutdown_.has_begun()) return done(fail(shutdown_.error()));
  if (!is_leader()) return done(fail(directory_.not_leader()));
  if (to == options_.raft.self) return done({});
  if (membership_calls_.is_transferring()) {
    return done(
        fail(Errc::kChangeInProgress, "a leadership transfer is already in progress; wait for it to finish"));
  }
  Result<void> begun = driver_.transfer_leadership(to, raft::Handover::kRequested);
  if (!begun) {
    done(fail(begun.error()));
  } else {
    membership_calls_.transferring(to, driver_.name_of(to), deadline_of(timeout, now()), std::move(done));
  }
  settle();
}

void Node::Impl::write_checkpoint(Callback<void(Result<void>)> done) {
  if (shutdown_.withdrawal()) return done(fail(shutdown_.error()));
  if (shutdown_.has_begun()) return;
  checkpointer_.write(std::move(done));
  settle();
}

// --- Into the log ---

void Node::Impl::propose_duty(state::Operation operation, Callback<void()> settled) {
  const auto* const end = std::get_if<state::EndLeases>(&operation);
  Proposals::Done done = [this, ends = end ? end->leases.size() : 0,
                          settled = std::move(settled)](const state::Reply& reply) mutable {
    if (reply) counters_.leases_expired.add(ends);
    // Without a pause, the loop would spin until the log has capacity again.
    if (!reply && reply.error().code == Errc::kOverloaded) duties_.pause_until(now() + kRetryPause);
    settled();
  };
  state::Command command{{}, {}, std::move(operation)};
  const Result<void> queued = enqueue(command, std::nullopt, done);
  INVARIANT(queued, "what a leader proposes itself is bounded in batches that fit an entry");
}

void Node::Impl::post_flush() {
  if (flush_posted_) return;
  flush_posted_ = true;
  ports_.loop.post(lifetime_.guard([this] {
    flush_posted_ = false;
    flush();
    settle();
  }));
}

/// Passes the commands of one turn of the loop to the core as one batch, and likewise the reads.
void Node::Impl::flush() {
  // A fast writer can outrun the checkpoints. A delay slows it down without failing any request.
  flush_delayed_ = proposals_.any_waiting() && checkpointer_.backlog() == Checkpointer::Backlog::kFull;
  if (is_serving_leader_ && !flush_delayed_ && proposals_.any_waiting()) {
    epoch_start_.add(cluster_time(now()), wall_time());
    driver_.propose(proposals_.take_waiting());
  } else if (is_migration_due()) {
    migration_.queue_next(wall_clock_.at(now()));
    driver_.propose(proposals_.take_waiting());
  }
  if (reads_.can_ask(now())) driver_.confirm_leadership(reads_.ask(now()));
}

void Node::Impl::proposals_refused(const Error& why) {
  // The core does not know the leader's name.
  proposals_.refused(why.code == Errc::kNotLeader ? directory_.not_leader() : why);
}

// --- Reads ---

void Node::Impl::leadership_confirmed(std::uint64_t id, Index read_index) {
  reads_.confirmed(now(), id, read_index);
  serve_reads();
  if (reads_.can_ask(now())) post_flush();
}

void Node::Impl::serve_reads() {
  if (needs_migration(*machine_) && !HOLDFAST_SEEDED_BUG(read_before_the_migration)) return;
  if (role_ == raft::Role::kLeader && !is_serving_leader_ && !HOLDFAST_SEEDED_BUG(read_before_the_no_op))
    return;
  if (const std::optional<Instant> asked_at = reads_.applied(machine_->applied()))
    contact_.caught_up(*asked_at);
}

Instant Node::Impl::next_probe() const {
  const Instant idle_since = reads_.idle_since();
  if (idle_since == kNever || !contact_.leader() || shutdown_.has_begun()) return kNever;
  return idle_since + contact_.probe_interval();
}

// --- Leadership and membership ---

void Node::Impl::role_changed(const raft::RoleChanged& change) {
  reporter_.role_changed(change);
  const bool led = role_ == raft::Role::kLeader;
  const bool leads = change.role == raft::Role::kLeader;
  if (led && (!leads || change.term != term_)) stop_leading();
  role_ = change.role;
  term_ = change.term;
  observer_.leader_changed(change.leader, now());
  contact_.leader_changed(change.leader, now());
  if (leads) contact_.leader_is_starting(now());
  notify_leader_waiters();
  if (!shutdown_.has_begun() || !led || leads) return;
  ports_.loop.post(lifetime_.guard([this] {
    shutdown_.drain(now());
    settle();
  }));
}

/// Runs after each entry of this leader's term, until the leader serves clients.
void Node::Impl::start_leading() {
  if (!leads_migration_) {
    timeline_.start_leading(observer_.start_leading(now(), wall_time()));
    disk_.start_leading(now());
  }
  leads_migration_ = needs_migration(*machine_);
  if (leads_migration_) return post_flush();
  is_serving_leader_ = true;
  epoch_start_.start_leading();
  cluster_clock_.start(machine_->time(), now());
  lease_clock_.start(machine_->leases(), now());
  for (LeaseId lease : proposals_.waiting_ends()) lease_clock_.end_proposed(lease);
  // The waiting commands arrived before this member knew the current rules.
  if (rule_guard_.must_check_again() && !HOLDFAST_SEEDED_BUG(new_leader_skips_the_rules))
    proposals_.refused(new_leader_error());
  duties_.start_leading();
  ports_.logging.write(LogLevel::kInfo, "office", {{"term", term_}, {"index", machine_->applied()}});
  post_flush();
}

void Node::Impl::stop_leading() {
  leads_migration_ = is_serving_leader_ = false;
  epoch_start_.stop_leading();
  lease_clock_.stop();
  duties_.stop_leading();
  const Error error = directory_.not_leader();
  reads_.fail_all(error);
  keep_alives_.fail_all(error);
  grants_.fail_all(error);
  proposals_.refused(error);
  log_sender_.stop();
  repair_grants_.stop();
  sender_.stop();
  membership_calls_.deposed(now() + options_.raft.election_timeout);
  disk_.stop_leading();
  // The next leader decides the entries in the log. If none is elected soon, their callers stop waiting.
  proposals_.shorten(now() + options_.raft.election_timeout);
}

/// A request that is forwarded to a dead leader has an unknown outcome, so calls wait for the next leader
/// well before an election is due.
bool Node::Impl::leader_is_silent() const {
  return contact_.silence(now()) > kSilentHeartbeats * options_.raft.heartbeat_interval;
}

void Node::Impl::notify_leader_waiters() {
  if (leader_waiters_.empty() || leader_is_silent()) return;
  std::optional<LeaderInfo> known = directory_.leader();
  if (known && !known->client_endpoint.empty()) leader_waiters_.tell(*known);
}

void Node::Impl::membership_changed(const raft::Membership& membership) {
  ports_.transport.set_members(driver_.everybody(machine_->applied()), driver_.membership_index());
  duties_.membership_changed();
  memory_.membership_changed(membership);
  reporter_.membership_changed(membership);
}

// --- Background work ---

/// Runs the duties that are due and sets the alarm. Every input ends with this, or with post_flush(), which
/// runs it once for all calls of a turn.
void Node::Impl::settle() {
  if (!started_) return;
  const raft::Status status = driver_.status();
  membership_calls_.look(status);
  const Instant at = now();
  backlog_.look(machine_->applied(), is_leader() ? status.last : machine_->applied(), at);
  // The pause started at an unknown time after the last input.
  if (at - kMinProcessPause >= settle_due_) duties_.resumed(at, at - settled_at_);
  settled_at_ = at;
  if (may_do_duties()) {
    duties_.run(at);
    if (at >= observer_.next_check()) timeline_.members_checked(observer_.check_members(at, wall_time()));
    if (auto record = timeline_.run(at, driver_.membership(), memory_.quota_bytes()))
      propose_duty(*std::move(record), [] {});
  }
  past_reads_.index().run();
  if (shutdown_.is_drained()) shutdown_.finish();
  Instant due = driver_.deadline();
  for (Instant other : {proposals_.due(), reads_.due(), keep_alives_.due(), leader_waiters_.due(),
                        watches_.due(), membership_calls_.due(), log_sender_.due(), sender_.due(),
                        disk_.due(), shutdown_.due(), next_probe(), wall_clock_.due(),
                        shutdown_.has_begun() || halted_
                            ? kNever
                            : std::min({checkpointer_.due(), repair_.due(), snapshot_space_.due()}),
                        may_do_duties() ? std::min(duties_.due(), timeline_.due()) : kNever,
                        retries_flush() ? now() + kRetryPause : kNever}) {
    due = std::min(due, other);
  }
  settle_due_ = std::max(due, at);
  // An alarm that is too early stays, because on_alarm() sets the next alarm.
  if (due >= alarm_) return;
  alarm_ = due;
  ports_.loop.set_alarm(due);
}

bool Node::Impl::may_do_duties() const {
  return is_serving_leader_ && !shutdown_.has_begun() && !driver_.status().transferring &&
         driver_.disk_space() != raft::DiskSpace::kNone;
}

void Node::Impl::check_memory() {
  memory_.review(options_.history);
  const bool has_too_much_history = memory_.has_too_much_history();
  PastIndex& index = past_reads_.index();
  if (has_too_much_history || memory_.is_low()) index.trim_now();
  // The effect of the last compaction is known only after the index was trimmed.
  if (!has_too_much_history || !may_do_duties() || !index.is_trimmed()) return;
  if (const Revision first = duties_.halve_history(now())) {
    ports_.logging.write(
        LogLevel::kWarn, "history_compacted_for_memory",
        {{"first_revision", first}, {"history_bytes", machine_->config().history_memory_bytes()}});
  }
}

}  // namespace holdfast::node
