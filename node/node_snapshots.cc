#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "node/node_impl.h"
#include "raft/well_formed.h"
#include "state/memory_use.h"

/// How a node sends snapshots and old entries to lagging members, and how it installs a snapshot.
namespace holdfast::node {

void Node::Impl::run_sender() {
  sender_.set_store_damaged(ports_.checkpoint_store.is_damaged());
  const Index newest = checkpointer_.newest();
  std::vector<raft::FollowerStatus> followers = log_sender_.run(now(), driver_.followers(), newest);
  sender_.run(now(), repair_grants_.with_repair(now(), std::move(followers), newest), newest);
}

std::optional<Index> Node::Impl::needed_by_senders() const {
  const std::optional<Index> by_snapshot = sender_.needed();
  const std::optional<Index> by_log = log_sender_.needed();
  return by_snapshot && by_log ? std::min(by_snapshot, by_log) : std::max(by_snapshot, by_log);
}

void Node::Impl::send_from_disk(MemberId to, Index previous, Term previous_term,
                                std::vector<raft::Entry> entries) {
  driver_.send(to, raft::AppendEntries{previous, previous_term, driver_.status().commit, 0, Index(),
                                       std::move(entries), driver_.disk_space() != raft::DiskSpace::kEnough});
}

/// Returns: false if the message is for the Raft core.
bool Node::Impl::receive_for_repair(raft::Message& message) {
  const bool is_from_leader = message.term == term_ && message.from == contact_.leader();
  if (const auto* const repair = std::get_if<raft::Repair>(&message.body)) {
    if (is_from_leader && !shutdown_.has_begun()) repair_.receive(now(), repair->step);
    if (message.term == term_ && may_do_duties()) grant_repair(message.from, *repair);
    return true;
  }
  auto* const piece = std::get_if<raft::InstallSnapshot>(&message.body);
  if (piece == nullptr || !is_from_leader || !repair_.takes(piece->snapshot) || !raft::well_formed(message))
    return false;
  piece_received(message.from, std::move(*piece));
  return true;
}

void Node::Impl::grant_repair(MemberId member, const raft::Repair& request) {
  if (request.step == raft::Repair::Step::kWanted && sender_.is_postponed(now(), member)) return;
  const bool is_damaged = ports_.checkpoint_store.is_damaged();
  if (const auto reply = repair_grants_.receive(now(), member, request, is_damaged))
    driver_.send(member, *reply);
  if (const std::optional<Index> applied = repair_grants_.awaited(checkpointer_.newest())) {
    // An idle cluster needs an entry before it can have a newer checkpoint.
    if (machine_->applied() <= *applied) return propose_duty(state::CompareStates{}, [] {});
    checkpointer_.write([this](const Result<void>&) {
      run_sender();
      settle();
    });
  }
  run_sender();
}

void Node::Impl::piece_received(MemberId from, raft::InstallSnapshot piece) {
  if (shutdown_.has_begun() || halted_ || disk_.space().left != raft::DiskSpace::kEnough) return;
  if (!snapshot_space_.admit(now(), from, piece)) return repair_.does_not_fit(now());
  repair_.extend_deadline(now());
  receiver_.receive(from, std::move(piece));
}

void Node::Impl::piece_answered(MemberId from, const raft::InstallReply& reply) {
  if (!reply.is_room_report()) return sender_.receive(now(), from, reply);
  if (reply.next_offset < ports_.checkpoint_store.file_bytes()) sender_.postpone(now(), from);
}

/// During the installation the member still responds to heartbeats, and the old machine can still be read.
void Node::Impl::snapshot_received(const raft::Snapshot& snapshot) {
  driver_.hold_applying(true);
  checkpointer_.suspend(lifetime_.guard([this, snapshot] { install(snapshot); }));
}

void Node::Impl::install(const raft::Snapshot& snapshot) {
  // This member may have caught up, or even been elected, during the transfer.
  if (shutdown_.has_begun() || machine_->applied() >= snapshot.index ||
      !(repair_.takes(snapshot) || driver_.begin_install(snapshot)))
    return give_up_install(false);
  const std::uint64_t limit = options_.raft.lacks_state ? 0 : options_.bounds.installation_bytes;
  const std::uint64_t spare = limit - std::min(limit, state::full_memory_bytes(machine_->tables()));
  receiver_.install(options_.feature_level, std::min(spare, options_.spare_memory()),
                    [this, snapshot](const Result<void>& installed, state::Machine* fresh) {
                      if (shutdown_.withdrawal()) return;
                      if (!installed) {
                        driver_.abandon_install();
                        give_up_install(true);
                        if (installed.error().code == Errc::kNotEnabled) outdated(installed.error());
                      } else if (fresh == nullptr || options_.raft.lacks_state) {
                        return reload(snapshot);
                      } else {
                        replace_machine(snapshot, *fresh);
                      }
                      settle();
                    });
}

/// Applying and checkpoints stay suspended, because the machine is older than the stored checkpoint.
void Node::Impl::reload(const raft::Snapshot& snapshot) {
  ports_.logging.write(
      LogLevel::kInfo, "snapshot_installed",
      {{"index", snapshot.index}, {"term", snapshot.term}, {"before", machine_->revision()}});
  repair_.installed(now(), snapshot.index);
  halted_ = true;
  INVARIANT(options_.reload, "a member that limits the memory of an installation can reload its state");
  options_.reload(repair_.not_before());
}

void Node::Impl::replace_machine(const raft::Snapshot& snapshot, state::Machine& fresh) {
  INVARIANT(fresh.applied() == snapshot.index, "a checkpoint stands where its sender said");
  INVARIANT(!is_serving_leader_, "whoever leads in leadership applies its own log");
  const Revision before = machine_->revision();
  watches_.replacing(fresh);
  machine_->swap(fresh);
  past_reads_.index().start();  // before the watches use it
  watches_.replaced(before);
  changes_.reset();
  if (machine_->auth().mode() != auth::Mode::kOff) watches_.wake_all();
  checkpointer_.replaced();
  comparison_.reset();
  ports_.logging.write(LogLevel::kInfo, "snapshot_installed",
                       {{"index", snapshot.index},
                        {"term", snapshot.term},
                        {"revision", machine_->revision()},
                        {"before", before}});
  reporter_.report_feature_level(machine_->feature_level(), announced_level_);
  // The skipped entries produce no replies or events, so the calls that wait for them must be repeated.
  proposals_.passed_over(snapshot.index);
  membership_calls_.passed_over();
  grants_.fail_all(directory_.not_leader());
  driver_.installed(snapshot);
  ports_.transport.set_members(driver_.everybody(snapshot.index), driver_.membership_index());
  repair_.installed(now(), snapshot.index);
  driver_.hold_applying(false);
  serve_reads();
  notify_leader_waiters();
}

void Node::Impl::give_up_install(bool has_failed) {
  receiver_.given_up(has_failed);
  if (has_failed) repair_.not_installed(now());
  checkpointer_.resume();
  driver_.hold_applying(false);
}

}  // namespace holdfast::node
