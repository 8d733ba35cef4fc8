#include "node/node_impl.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/random.h"
#include "base/seeded_bug.h"
#include "raft/quorum.h"
#include "state/removals.h"

/// The replica's side of a node: what the log brings. The callers' side is node_calls.cc.
namespace holdfast::node {

namespace {

const char* text_of(raft::Role role) {
  switch (role) {
    case raft::Role::kFollower:
      return "follower";
    case raft::Role::kPreCandidate:
      return "pre_candidate";
    case raft::Role::kCandidate:
      return "candidate";
    case raft::Role::kLeader:
      return "leader";
  }
  return "unknown";
}

/// Whether a follower must finish a checkpoint before it accepts more entries. It never waits for a
/// checkpoint that would free nothing, or that may itself be waiting for a delete to free disk space.
bool is_log_full(const Checkpointer& checkpointer, const Driver& driver, const Bounds& bounds,
                 Index applied) {
  return checkpointer.backlog() != Checkpointer::Backlog::kNormal && applied > checkpointer.newest() &&
         driver.log_bytes() > bounds.checkpoint_backlog_bytes &&
         driver.disk_space() == raft::DiskSpace::kEnough;
}

// Before commands that were refused or delayed are proposed again.
constexpr milliseconds kAgain{10};

// On a slow and busy machine.
constexpr std::chrono::microseconds kTimePerRemoval{10};

// Applying that keeps the loop for longer is counted as slow.
constexpr milliseconds kSlowApply{100};

// What takes an entry long enough for those that measure to read the clock.
constexpr std::size_t kManyEvents = 256;

// Enough for members' checkpoints to fall apart within a few of them.
constexpr std::size_t kCheckpointSpreadPercent = 25;

void count(const state::Event& event, Counters& counters) {
  if (const auto* key = std::get_if<config::Change>(&event)) {
    return (key->is_put() ? counters.puts : counters.deletes).add();
  }
  const auto* const change = std::get_if<lock::Change>(&event);
  if (std::holds_alternative<registry::Change>(event)) counters.service_changes.add();
  if (!change) return;
  if (change->type == lock::ChangeType::kGranted) {
    counters.locks_granted.add();
    counters.lock_waits.add(change->lasted);
  } else if (change->type == lock::ChangeType::kReleased) {
    counters.lock_holds.add(change->lasted);
  }
}

SnapshotSender::Options sender_options(const Options& options) {
  SnapshotSender::Options sender;
  sender.piece_bytes = options.snapshot_piece_bytes;
  sender.patience = options.snapshot_patience;
  sender.install_patience = 20 * options.snapshot_patience;
  sender.ask_again = options.raft.election_timeout;
  sender.silence = 2 * options.raft.election_timeout;
  return sender;
}

}  // namespace

Node::Impl::Impl(Options options, Ports ports, raft::Restored restored,
                 std::unique_ptr<state::Machine> machine)
    : options_(std::move(options)),
      ports_(ports),
      announced_level_(options_.hold_feature_level ? state::held_level(machine->feature_level())
                                                   : options_.feature_level),
      machine_(std::move(machine)),
      wall_clock_(
          options_, *machine_, ports.logging,
          [this]() -> const raft::Membership& { return driver_.membership(); },
          [this](MemberId to, raft::ClockReading reading) { driver_.send(to, reading); }),
      proposals_([this](const std::vector<LeaseId>& leases) { ends_decided(leases); }, options_.bounds),
      memory_(options_.name, options_.bounds.memory, *machine_, ports.logging),
      first_commands_(
          *machine_, proposals_, options_.raft.seed, [this] { return wall_clock_.at(now()); },
          options_.initial_users),
      keep_alives_(lease_clock_, counters_.leases_renewed),
      duties_(
          *machine_, lease_clock_, cluster_clock_,
          [this]() -> const raft::Membership& { return driver_.membership(); },
          [this](state::Operation operation, Callback<void()> settled) {
            propose_duty(std::move(operation), std::move(settled));
          },
          options_.history, [this] { return wall_clock_.at(now()); }, options_.busy_until,
          options_.initial_users),
      founding_wait_(duties_),
      watches_(*machine_, ports.checkpoint_store, ports.loop, options_.bounds),
      past_reads_(*machine_, ports.checkpoint_store, ports.loop),
      driver_(options_.raft, std::move(restored), {ports.loop, ports.log_store, ports.transport}, *this),
      checkpointer_(
          {{options_.checkpoint_interval, options_.checkpoint_after_bytes, kCheckpointSpreadPercent,
            Random(options_.raft.seed).next()},
           {options_.log_entries_kept, options_.log_bytes_kept},
           options_.checkpoint_config_rows,
           options_.checkpoint_config_bytes,
           options_.history_memory_bytes,
           options_.bounds.checkpoint_backlog_bytes},
          ports.loop, ports.checkpoint_store, *machine_, driver_, ports.logging,
          [this] { return sender_.needed(); }, [this] { return past_reads_.index().needed(); }),
      sender_(
          sender_options(options_), ports.snapshot_store, ports.logging,
          [this](Index index) { return driver_.snapshot_at(index); },
          [this](MemberId to, raft::InstallSnapshot piece) { driver_.send(to, std::move(piece)); }),
      receiver_(
          ports.snapshot_store, ports.logging,
          [this](MemberId to, const raft::InstallReply& reply) { driver_.send(to, reply); },
          [this](const raft::Snapshot& snapshot) { checkpoint_received(snapshot); }) {
  duties_.member_reached(options_.raft.self, options_.client_endpoint, announced_level_);
}

void Node::Impl::log_feature_level() {
  const std::uint16_t level = machine_->feature_level();
  if (std::exchange(logged_level_, level) == level) return;
  ports_.logging.write(LogLevel::kInfo, "feature_level", {{"level", level}, {"announced", announced_level_}});
}

void Node::Impl::start() {
  started_ = true;
  contact_.start(now());
  log_feature_level();
  checkpointer_.start();
  past_reads_.index().start();
  ports_.transport.set_members(driver_.everybody(machine_->applied()), driver_.membership_index());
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
  if (!stopping_) checkpointer_.run_if_due();
  if (retries_flush()) post_flush();
  check_memory();
  if (sender_.due() <= now()) look_at_followers();
  hand_over_for_damage();
  if (hand_over_again_ <= now()) hand_over_for_space();
  tell_why_it_waits();
  if (std::min(handing_over_until_, answering_until_) <= now()) finish_stopping();
  if (founding_wait_.expire(now())) serve_reads();
  settle();
}

void Node::Impl::receive(raft::Message message) {
  if (const auto* reading = std::get_if<raft::ClockReading>(&message.body))
    return wall_clock_.receive(message.from, *reading, now());
  if (const auto* report = std::get_if<raft::OverloadReport>(&message.body))
    return duties_.member_overloaded(now(), milliseconds(report->busy_ms));
  if (message.from == contact_.leader()) {
    contact_.heard(now());
    if (const auto* append = std::get_if<raft::AppendEntries>(&message.body)) {
      // The leader treats dropped entries as lost, and sends them again after a heartbeat.
      if (!append->entries.empty() &&
          is_log_full(checkpointer_, driver_, options_.bounds, machine_->applied()))
        return;
    }
  }
  if (const auto* digest = std::get_if<raft::StateDigest>(&message.body)) {
    return digest_received(message.from, *digest);
  }
  if (const auto* append = std::get_if<raft::AppendEntries>(&message.body);
      append && message.term >= term_ &&
      driver_.term_at(append->commit).value_or(message.term) < message.term)
    contact_.leader_is_starting(now());
  driver_.receive(std::move(message));
  tell_leader();
  // An acknowledgement may be what a checkpoint was sent for.
  if (sender_.busy()) look_at_followers();
  settle();
}

void Node::Impl::report_overload(milliseconds busy) {
  const MemberId leader = contact_.leader();
  if (!leader || is_leader() || machine_->feature_level() < state::level::kOverloadReports) return;
  driver_.send(leader, raft::OverloadReport{static_cast<std::uint32_t>(busy.count())});
}

void Node::Impl::peer_connected(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                                std::uint16_t feature_level) {
  reached_[member] = client_endpoint;
  if (options_.has_moved) moved_endpoints_[member] = client_endpoint;
  memory_.member_connected(member, info.memory, driver_.membership());
  duties_.member_reached(member, std::move(client_endpoint), feature_level);
  driver_.peer_connected(member, std::move(info));
  sender_.connected(now(), member);
  wall_clock_.peer_connected(member, feature_level, now());
  tell_leader();
  settle();
}

void Node::Impl::peer_lost(MemberId member) {
  reached_.erase(member);
  duties_.member_lost(member);
  wall_clock_.peer_lost(member);
  driver_.peer_lost(member);
  settle();
}

void Node::Impl::role_changed(const raft::RoleChanged& change) {
  ports_.logging.write(LogLevel::kInfo, "role",
                       {{"role", text_of(change.role)},
                        {"term", change.term},
                        {"leader", name_of(change.leader)},
                        {"index", driver_.status().last}});
  bool led = role_ == raft::Role::kLeader;
  bool leads = change.role == raft::Role::kLeader;
  if (led && (!leads || change.term != term_)) stop_leading();
  role_ = change.role;
  term_ = change.term;
  if (change.leader && change.leader != last_leader_) {
    last_leader_ = change.leader;
    counters_.leader_changes.add();
  }
  contact_.leader_changed(change.leader, now());
  if (leads) contact_.leader_is_starting(now());
  tell_leader();
  if (stopping_ && led && !leads) {
    ports_.loop.post(lifetime_.guard([this] { answer_the_last(); }));
  }
}

void Node::Impl::leadership_confirmed(std::uint64_t id, Index read_index) {
  reads_.confirmed(now(), id, read_index);
  serve_reads();
  if (reads_.can_ask(now())) post_flush();
}

bool Node::Impl::may_read() const {
  // Of a backup's state nothing is promised before its numbers have gone on from those of the cluster it is
  // of.
  if (machine_->backup_made() != 0 && !HOLDFAST_SEEDED_BUG(read_the_state_of_a_backup)) return false;
  if (is_founding() || awaits_users()) return false;
  return is_serving_leader_ || role_ != raft::Role::kLeader || HOLDFAST_SEEDED_BUG(read_before_the_no_op);
}

void Node::Impl::serve_reads() {
  if (!may_read()) return;
  if (const std::optional<Instant> asked_at = reads_.applied(machine_->applied()))
    contact_.caught_up(*asked_at);
}

Instant Node::Impl::next_probe() const {
  const Instant idle_since = reads_.idle_since();
  if (idle_since == kNever || !contact_.leader() || stopping_) return kNever;
  return idle_since + contact_.probe_interval();
}

Duration Node::Impl::time_to_apply(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommand || halted_) return Duration(0);
  const Duration time = kTimePerRemoval * state::count_removals(entry.payload, *machine_);
  if (time < options_.raft.election_timeout / 4) return Duration(0);
  duties_.long_work_begins(now());
  return time;
}

void Node::Impl::apply(const raft::Entry& entry) {
  if (halted_) return;
  state::Reply reply = state::Done{};
  const bool passed_over = HOLDFAST_SEEDED_BUG(pass_over_a_command_at_one_member) &&
                           options_.raft.self == MemberId(2) && entry.index.value() % 50 == 0;
  if (entry.kind == raft::EntryKind::kCommand && !passed_over) {
    const Revision before = machine_->revision();
    const bool was_backup = machine_->backup_made() != 0;
    const std::size_t leases = machine_->leases().all().size();
    const std::uint64_t rights = machine_->auth().revision();
    state::Applied applied = machine_->apply(entry.index, entry.payload);
    if (applied.not_understood) return stop_applying(*applied.not_understood);
    const std::size_t leases_left = machine_->leases().all().size();
    if (leases_left < leases) counters_.leases_ended.add(leases - leases_left);
    if (leases_left > leases) counters_.leases_granted.add(leases_left - leases);
    if (was_backup && machine_->backup_made() == 0) {
      watches_.replaced(before);
      changes_.reset();
    }
    if (machine_->auth().revision() != rights) watches_.wake_all();
    if (applied.compare) compare_state(entry.index);
    log_feature_level();
    reply = reply_to(std::move(applied));
  } else {
    if (entry.membership) {
      machine_->apply_membership(entry.index, raft::all_members(*entry.membership));
    } else {
      machine_->skip(entry.index);
    }
  }
  if (duties_.is_in_long_work()) duties_.long_work_ended(now());
  checkpointer_.applied(entry);
  proposals_.resolve(entry.index, entry.term, std::move(reply));
  membership_calls_.applied(entry);
  if (entry.membership) {
    ports_.transport.set_members(driver_.everybody(entry.index), driver_.membership_index());
    duties_.membership_changed();  // whoever was removed and added again is forgotten by now
    timeline_.membership_changed();
  }
  // The first entry of its own term is the no-op: all that earlier leaders committed is applied now.
  if (!is_serving_leader_ && role_ == raft::Role::kLeader && entry.term == term_) start_leading();
}

void Node::Impl::stop_applying(const Error& not_understood) {
  halted_ = true;
  ports_.logging.write(LogLevel::kError, "outdated",
                       {{"error", not_understood.message},
                        {"index", machine_->applied().next()},
                        {"feature_level", options_.feature_level}});
  INVARIANT(options_.outdated, "a member that cannot go on has somebody who ends it");
  options_.outdated(not_understood);
}

state::Reply Node::Impl::reply_to(state::Applied applied) {
  if (!applied.events.empty()) publish(applied.events);
  if (is_serving_leader_ && applied.fresh && applied.reply) {
    if (const auto* granted = std::get_if<state::LeaseGranted>(&*applied.reply)) {
      lease_clock_.granted(granted->lease, granted->ttl, now());
    }
  }
  return std::move(applied.reply);
}

void Node::Impl::publish(const std::vector<state::Event>& events) {
  watches_.on_events(events);
  changes_.on_events(events);
  if (events.size() >= kManyEvents) static_cast<void>(now());
  for (const state::Event& event : events) {
    count(event, counters_);
    if (const auto* const edit = std::get_if<catalog::Change>(&event);
        edit != nullptr && edit->ended_session && lease_clock_.counting() &&
        !HOLDFAST_SEEDED_BUG(invalidated_session_is_renewed)) {
      // No proposal announced this end.
      lease_clock_.end_proposed(edit->ended_session);
      lease_clock_.end_decided(edit->ended_session, machine_->leases());
    }
    const auto* const change = std::get_if<lock::Change>(&event);
    if (!change) continue;
    if (change->type == lock::ChangeType::kUnlocked && is_serving_leader_) {
      lease_clock_.stop_renewals(change->lease);
      ports_.logging.write(LogLevel::kWarn, "unlocked",
                           {{"lock", change->lock},
                            {"token", change->token},
                            {"owner", change->owner},
                            {"by", change->by},
                            {"why", change->text}});
    }
    grants_.on_change(*change);
    // The new holder may watch its claims on a follower, and the lock is idle until that member reports it.
    const bool is_handover = change->ends_wait && change->token;
    if (is_handover && is_serving_leader_ && lock::claim_group_of(change->attempt) != 0)
      driver_.announce_commit();
  }
}

void Node::Impl::slice_applied(Instant begun) {
  serve_reads();
  tell_leader();
  settle();
  if (ports_.loop.recent() - begun > kSlowApply) counters_.slow_applies.add();
}

void Node::Impl::ends_decided(const std::vector<LeaseId>& leases) {
  if (!lease_clock_.counting()) return;
  for (LeaseId lease : leases) {
    lease_clock_.end_decided(lease, machine_->leases());
    if (!machine_->leases().is_live(lease)) {
      ports_.logging.write(LogLevel::kDebug, "lease_ended", {{"lease", lease}, {"term", term_}});
    }
    keep_alives_.end_decided(lease, now());
  }
}

void Node::Impl::settle() {
  if (!started_) return;
  const raft::Status status = driver_.status();
  membership_calls_.look(status);
  const Instant at = now();
  backlog_.look(machine_->applied(), is_leader() ? status.last : machine_->applied(), at);
  if (may_do_duties()) {
    duties_.run(at);
    if (auto record = timeline_.run(at, driver_.membership(), memory_.quota_bytes()))
      propose_duty(*std::move(record), [] {});
  }
  past_reads_.index().run();
  if (answering_until_ != kNever && !proposals_.anybody_waits()) finish_stopping();
  Instant due = driver_.deadline();
  for (Instant other :
       {proposals_.due(), reads_.due(), keep_alives_.due(), leader_waiters_.due(), watches_.due(),
        membership_calls_.due(), sender_.due(), hand_over_again_, handing_over_until_, answering_until_,
        founding_wait_.due(), next_probe(), wall_clock_.due(), stopping_ ? kNever : checkpointer_.due(),
        may_do_duties() ? std::min(duties_.due(), timeline_.due()) : kNever,
        retries_flush() ? now() + kAgain : kNever}) {
    due = std::min(due, other);
  }
  // A deadline that moved further away is met by the alarm that is already set, and set anew then.
  if (due >= alarm_) return;
  alarm_ = due;
  ports_.loop.set_alarm(due);
}

void Node::Impl::proposals_refused(const Error& why) {
  // The core does not know who leads by name.
  proposals_.refused(why.code == Errc::kNotLeader ? not_leader() : why);
}

bool Node::Impl::may_do_duties() const {
  return is_serving_leader_ && !stopping_ && !driver_.status().transferring &&
         driver_.disk_space() != raft::DiskSpace::kNone;
}

std::string Node::Impl::name_of(MemberId member) const {
  const raft::Member* known = raft::find_member(driver_.membership(), member);
  return known ? known->name : std::string();
}

/// A leader's office: what it begins with, in which order it proposes, and how it ends.
namespace {

// For founders that said that they are new, and of which this leader has heard nothing, in election timeouts.
constexpr int kFoundingTimeouts = 5;

}  // namespace

void Node::Impl::start_leading() {
  is_serving_leader_ = true;
  first_commands_.start_leading();
  cluster_clock_.start(machine_->time(), now());
  lease_clock_.start(machine_->leases(), now());
  for (LeaseId lease : proposals_.waiting_ends()) lease_clock_.end_proposed(lease);
  duties_.start_leading();
  timeline_.start_leading();
  founding_wait_.start_leading(now() + kFoundingTimeouts * options_.raft.election_timeout);
  ports_.logging.write(LogLevel::kInfo, "office", {{"term", term_}, {"index", machine_->applied()}});
  post_flush();
  // It may have become so while another one led.
  if (space_.left != raft::DiskSpace::kEnough) hand_over_again_ = now();
}

void Node::Impl::stop_leading() {
  is_serving_leader_ = false;
  founding_wait_.stop_leading();
  first_commands_.stop_leading();
  lease_clock_.stop();
  duties_.stop_leading();
  Error error = not_leader();
  reads_.fail_all(error);
  keep_alives_.fail_all(error);
  grants_.fail_all(error);
  proposals_.refused(error);
  sender_.stop();
  membership_calls_.deposed(now() + options_.raft.election_timeout);
  hand_over_again_ = kNever;
  // The next leader decides them, soon if it can; nobody should wait for that as long as for an answer.
  proposals_.shorten(now() + options_.raft.election_timeout);
}

/// What one turn of the loop gathered goes out as one proposal and one question.
void Node::Impl::flush() {
  // A fast writer can outrun the checkpoints. A delay slows it down without failing any request.
  flush_delayed_ = proposals_.any_waiting() && checkpointer_.backlog() == Checkpointer::Backlog::kFull;
  if (is_serving_leader_ && !flush_delayed_ && (proposals_.any_waiting() || first_commands_.pressing())) {
    first_commands_.add(cluster_time());
    driver_.propose(proposals_.take_waiting());
  }
  if (reads_.can_ask(now())) driver_.confirm_leadership(reads_.ask(now()));
}

/// How a member finds out that its state is wrong: state_comparison.h decides, here is what follows.
void Node::Impl::compare_state(Index index) {
  const bool mistaken =
      HOLDFAST_SEEDED_BUG(note_another_digest_at_one_member) && options_.raft.self == MemberId(2);
  comparison_.note(index, machine_->digest() + (mistaken ? 1 : 0));
  for (const MemberId member : raft::all_members(driver_.membership())) {
    if (member != options_.raft.self) driver_.send(member, comparison_.own());
  }
  judge_state();
}

void Node::Impl::digest_received(MemberId from, const raft::StateDigest& digest) {
  if (comparison_.hear(from, digest)) {
    driver_.send(from, raft::StateDigest{comparison_.own().index, comparison_.own().digest, true});
  }
  judge_state();
}

void Node::Impl::judge_state() {
  if (halted_) return;
  const Index index = comparison_.own().index;
  const auto verdict = comparison_.judge(driver_.membership(), options_.raft.self);
  if (verdict == StateComparison::Verdict::kDisputed && disputed_ != index) {
    disputed_ = index;
    ports_.logging.write(LogLevel::kError, "states_disputed",
                         {{"index", index}, {"digest", comparison_.own().digest}});
  }
  if (verdict != StateComparison::Verdict::kDiffers) return;
  halted_ = true;
  const Error error{Errc::kStateDiffers,
                    "the state of this member differs from that of a majority of the members at log index " +
                        std::to_string(index.value()),
                    {}};
  ports_.logging.write(LogLevel::kError, "state_differs",
                       {{"error", error.message}, {"index", index}, {"digest", comparison_.own().digest}});
  INVARIANT(options_.state_differs, "a member whose state is wrong has somebody who ends it");
  options_.state_differs(error);
}

}  // namespace holdfast::node
