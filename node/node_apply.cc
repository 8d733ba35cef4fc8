#include <chrono>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "base/seeded_bug.h"
#include "node/node_impl.h"
#include "raft/quorum.h"
#include "state/removals.h"

/// How a node applies committed entries to the state machine, and how it halts when it cannot continue.
namespace holdfast::node {

namespace {

// On a slow and busy machine.
constexpr std::chrono::microseconds kTimePerRemoval{10};
// Applying that blocks the loop for longer is counted as slow.
constexpr milliseconds kSlowApply{100};
// An entry with this many events takes so long that Executor::recent() must be refreshed.
constexpr std::size_t kManyEvents = 256;

}  // namespace

Duration Node::Impl::time_to_apply(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommand || halted_) return Duration(0);
  const Duration time = kTimePerRemoval * state::count_removals(entry.payload, *machine_);
  if (time < options_.raft.election_timeout / 4) return Duration(0);
  duties_.long_work_begins(now());
  return time;
}

void Node::Impl::apply(const raft::Entry& entry) {
  if (halted_) return;
  const bool had_old_data = needs_migration(*machine_) && !is_new_cluster(*machine_);
  state::Applied applied = apply_to_machine(entry);
  if (applied.not_understood) return outdated(*applied.not_understood);
  if (applied.compare) send_digest(entry.index);
  reporter_.report_feature_level(machine_->feature_level(), announced_level_);
  if (!applied.events.empty()) publish(applied.events);
  if (is_serving_leader_ && applied.fresh && applied.reply) {
    if (const auto* granted = std::get_if<state::LeaseGranted>(&*applied.reply))
      lease_clock_.granted(granted->lease, granted->ttl, now());
  }
  if (duties_.is_in_long_work()) duties_.long_work_ended(now());
  checkpointer_.applied(entry);
  // With an older checkpoint, a restarted member would serve nothing until it has found a leader.
  if (had_old_data && !needs_migration(*machine_))
    ports_.loop.post(lifetime_.guard([this] { write_checkpoint([](const Result<void>&) {}); }));
  proposals_.resolve(entry.index, entry.term, std::move(applied.reply));
  membership_calls_.applied(entry);
  if (entry.membership) {
    ports_.transport.set_members(driver_.everybody(entry.index), driver_.membership_index());
    duties_.membership_changed();  // a member that was removed and added again must be announced again
    timeline_.membership_changed();
  }
  // The first entry of a leader's term is its no-op, so all entries of earlier leaders are now applied.
  if (!is_serving_leader_ && role_ == raft::Role::kLeader && entry.term == term_) start_leading();
}

state::Applied Node::Impl::apply_to_machine(const raft::Entry& entry) {
  const bool passed_over = HOLDFAST_SEEDED_BUG(pass_over_a_command_at_one_member) &&
                           options_.raft.self == MemberId(2) && entry.index.value() % 50 == 0;
  if (entry.kind == raft::EntryKind::kCommand && !passed_over) return apply_command(entry);
  if (entry.membership) {
    machine_->apply_membership(entry.index, raft::all_members(*entry.membership));
  } else {
    machine_->skip(entry.index);
  }
  return {};
}

/// Also handles the effects that no event reports.
state::Applied Node::Impl::apply_command(const raft::Entry& entry) {
  const Revision before = machine_->revision();
  const bool was_backup = machine_->backup_made() != 0;
  const std::size_t leases = machine_->leases().all().size();
  const std::uint64_t rights = machine_->auth().revision();
  state::Applied applied = machine_->apply(entry.index, entry.payload);
  const std::size_t leases_left = machine_->leases().all().size();
  if (leases_left < leases) counters_.leases_ended.add(leases - leases_left);
  if (leases_left > leases) counters_.leases_granted.add(leases_left - leases);
  if (was_backup && machine_->backup_made() == 0) {
    watches_.replaced(before);
    changes_.reset();
  }
  if (machine_->auth().revision() != rights) watches_.wake_all();
  return applied;
}

void Node::Impl::publish(const state::Events& events) {
  watches_.on_events(events);
  changes_.on_events(events);
  if (events.size() >= kManyEvents) static_cast<void>(now());
  reporter_.count(events);
  for (const catalog::Change& edit : events.topics) {
    if (edit.ended_session && lease_clock_.counting() &&
        !HOLDFAST_SEEDED_BUG(invalidated_session_is_renewed)) {
      // No proposal announced this end.
      lease_clock_.end_proposed(edit.ended_session);
      lease_clock_.end_decided(edit.ended_session, machine_->leases());
    }
  }
  for (const lock::Change& change : events.claims) {
    if (change.type == lock::ChangeType::kUnlocked && is_serving_leader_) {
      lease_clock_.stop_renewals(change.lease);
      ports_.logging.write(LogLevel::kWarn, "unlocked",
                           {{"lock", change.lock},
                            {"token", change.token},
                            {"owner", change.owner},
                            {"by", change.by},
                            {"why", change.text}});
    }
    grants_.on_change(change);
    // The new holder may watch its claims on a follower, and the lock is idle until that member reports it.
    const bool is_handover = change.ends_wait && change.token;
    if (is_handover && is_serving_leader_ && lock::claim_group_of(change.attempt) != 0)
      driver_.announce_commit();
  }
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

void Node::Impl::slice_applied(Instant begun) {
  serve_reads();
  notify_leader_waiters();
  settle();
  if (ports_.loop.recent() - begun > kSlowApply) counters_.slow_applies.add();
}

// --- Faults after which nothing more is applied ---

void Node::Impl::send_digest(Index index) {
  const bool mistaken =
      HOLDFAST_SEEDED_BUG(note_another_digest_at_one_member) && options_.raft.self == MemberId(2);
  comparison_.note(index, machine_->digest() + (mistaken ? 1 : 0));
  for (const MemberId member : raft::all_members(driver_.membership())) {
    if (member != options_.raft.self) driver_.send(member, comparison_.own());
  }
  check_state();
}

void Node::Impl::check_state() {
  if (halted_) return;
  const Result<void> agrees = comparison_.check(driver_.membership(), options_.raft.self, ports_.logging);
  if (!agrees) halt(options_.state_differs, agrees.error());
}

void Node::Impl::outdated(const Error& error) {
  ports_.logging.write(LogLevel::kError, "outdated",
                       {{"error", error.message},
                        {"index", machine_->applied().next()},
                        {"feature_level", options_.feature_level}});
  halt(options_.outdated, error);
}

void Node::Impl::diverged() {
  const Error error{Errc::kCorrupt,
                    "the data directory is an older copy from when this member was the only voter. The "
                    "cluster now has other voters, but this member acted as the leader on its own, so the "
                    "writes that it accepted are not in the cluster. Restart it, and it will follow the "
                    "other members. If it exits with this error again, follow \"Replace a lost disk\" in "
                    "docs/operating/deploying.md"};
  ports_.logging.write(LogLevel::kError, "older_copy_has_led", {{"error", error.message}});
  halt(options_.diverged, error);
}

void Node::Impl::halt(const std::function<void(const Error&)>& handler, const Error& error) {
  halted_ = true;
  INVARIANT(handler, "a member that cannot continue needs a handler that stops its process");
  handler(error);
}

}  // namespace holdfast::node
