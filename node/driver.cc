#include "node/driver.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/seeded_bug.h"
#include "raft/quorum.h"

namespace holdfast::node {

Driver::Driver(const raft::Options& options, raft::Restored restored, Ports ports, DriverListener& listener)
    : self_(options.self),
      lacks_state_(options.lacks_state),
      ports_(ports),
      listener_(listener),
      core_(options, std::move(restored), ports.loop.now()) {}

/// The order that is safe:
///   1. `send` leaves at once: a leader's entries travel while its own copy is still being written.
///   2. `persist` goes to the store. Only when it is durable does `then_send` leave (votes,
///   acknowledgements),
///      and only then does the core count it.
///   3. What is committed takes its place in the queue before anybody is told anything: whoever is told may
///      step the core again, and what that commits comes later.
///   4. A change of role is told before anything is applied: what a deposed leader applies must not look as
///   if
///      it led.
///   5. Answers to "do I still lead" come before the entries that they wait for.
///   6. Committed entries are applied in slices; none waits for the own disk. Those
///      that come along with something to persist, as a follower's do, let the disk begin with that first.
///   7. Checkpoints that travel come last: they only ever lead to further inputs.
void Driver::carry_out(raft::Output output) {
  if (output.diverged) return listener_.diverged();
  for (raft::Message& message : output.send) ports_.transport.send(std::move(message));
  const bool persists = output.persist.has_value();
  if (persists) persist(std::move(*output.persist));
  if (!output.committed.empty()) {
    log_times_.committed(output.committed.back().index, ports_.loop.recent());
    std::move(output.committed.begin(), output.committed.end(), std::back_inserter(committed_));
  }
  if (output.membership_changed) listener_.membership_changed(*output.membership_changed);
  if (output.role_changed) listener_.role_changed(*output.role_changed);
  for (const raft::Confirmed& answer : output.confirmed) {
    listener_.leadership_confirmed(answer.id, answer.read_index);
  }
  for (std::uint64_t id : output.unconfirmed) listener_.leadership_unconfirmed(id);
  if (persists) {
    post_slice(&Loop::at_end_of_turn);
  } else if (!slice_posted_) {
    apply_slice();
  }
  for (raft::SnapshotChunk& chunk : output.snapshot_chunks) {
    listener_.piece_received(chunk.from, std::move(chunk.piece));
  }
  for (const raft::SnapshotReply& answer : output.snapshot_replies) {
    listener_.piece_answered(answer.from, answer.reply);
  }
  if (!output.need_snapshot.empty()) listener_.snapshot_needed();
  for (const MemberId member : output.reconnect) ports_.transport.reconnect(member);
}

void Driver::persist(raft::Persist persist) {
  const Index last = persist.entries.empty() ? Index() : persist.entries.back().index;
  ports_.log_store.write(std::move(persist.hard_state), std::move(persist.entries),
                         lifetime_.guard([this, last, sequence = persist.sequence,
                                          then_send = std::move(persist.then_send)]() mutable {
                           if (is_withdrawn_) return;
                           if (last) log_times_.durable(last, ports_.loop.recent());
                           for (raft::Message& message : then_send) ports_.transport.send(std::move(message));
                           carry_out(step(raft::Persisted{sequence}));
                           listener_.log_durable();
                         }));
}

void Driver::apply_slice() {
  if (applying_) return;
  applying_ = true;
  const Instant slice_begun = ports_.loop.recent();
  std::size_t applied = 0;
  bool announced = false;
  for (const std::size_t most = ports_.loop.slice(kApplySlice); applied < most && may_apply_next();
       ++applied) {
    announced = announce_long_work();
    if (announced) break;
    raft::Entry entry = std::move(committed_.front());
    committed_.pop_front();
    log_times_.applying(entry.index);
    if (entry.index != announced_long_work_) {
      listener_.apply(entry);
      continue;
    }
    const Instant begun = ports_.loop.now();
    listener_.apply(entry);
    // Others may have less of their processors.
    carry_out(step(raft::LongWork{ports_.loop.now() - begun}));
  }
  if (std::exchange(is_commit_urgent_, false)) carry_out(step(raft::AnnounceCommit{}));
  applying_ = false;
  if (applied > 0) listener_.slice_applied(slice_begun);
  // What was announced leaves at the end of this turn.
  announced ? post_slice(&Loop::at_end_of_turn) : post_slice();
}

bool Driver::announce_long_work() {
  const raft::Entry& next = committed_.front();
  if (next.index <= announced_long_work_) return false;
  const Duration time = listener_.time_to_apply(next);
  if (time == Duration(0)) return false;
  announced_long_work_ = next.index;
  carry_out(step(raft::LongWork{time}));
  return true;
}

void Driver::post_slice(void (Loop::*later)(Callback<void()>)) {
  if (!may_apply_next() || slice_posted_) return;
  slice_posted_ = true;
  (ports_.loop.*later)(lifetime_.guard([this] {
    slice_posted_ = false;
    apply_slice();
  }));
}

bool Driver::may_apply_next() const {
  return !held_ && !held_for_repair_ && !lacks_state_ && !committed_.empty();
}

raft::Output Driver::step(raft::Input input) {
  if (is_withdrawn_) return {};
  return core_.step(ports_.loop.now(), std::move(input));
}

void Driver::tick_if_due() {
  if (core_.deadline() <= ports_.loop.now()) carry_out(step(raft::Tick{}));
}

void Driver::receive(raft::Message message) { carry_out(step(raft::Receive{std::move(message)})); }

void Driver::propose(std::vector<Blob> commands) {
  raft::Output output = step(raft::Propose{std::move(commands)});
  // Told first: what this step commits, a cluster of one does, is to find them where they went.
  if (output.accepted) listener_.proposals_accepted(*output.accepted);
  const std::optional<Error> refused = output.refused;
  carry_out(std::move(output));
  if (refused) listener_.proposals_refused(*refused);
}

void Driver::confirm_leadership(std::uint64_t id) { carry_out(step(raft::ConfirmLeadership{id})); }

Result<void> Driver::transfer_leadership(MemberId to, raft::Handover why) {
  raft::Output output = step(raft::TransferLeadership{to, why});
  std::optional<Error> refused = std::move(output.refused);
  carry_out(std::move(output));
  if (refused) return fail(*std::move(refused));
  return {};
}

Result<raft::Accepted> Driver::change_membership(raft::Membership target) {
  raft::Output output = step(raft::ChangeMembership{std::move(target)});
  std::optional<Error> refused = std::move(output.refused);
  const std::optional<raft::Accepted> accepted = output.accepted;
  carry_out(std::move(output));
  if (!accepted) return fail(*std::move(refused));
  return *accepted;
}

void Driver::peer_connected(MemberId member, raft::PeerInfo info) {
  carry_out(step(raft::PeerConnected{member, std::move(info)}));
}

void Driver::peer_greeted(raft::PeerInfo info) { carry_out(step(raft::PeerGreeted{std::move(info)})); }

void Driver::peer_lost(MemberId member) { carry_out(step(raft::PeerLost{member})); }

void Driver::withdraw() {
  carry_out(step(raft::Withdraw{}));
  is_withdrawn_ = !HOLDFAST_SEEDED_BUG(withdrawn_member_responds);
  // These entries may be held for a snapshot, which will not be installed.
  for (const raft::Entry& entry : std::exchange(committed_, {})) listener_.apply(entry);
}

void Driver::space_changed(raft::DiskSpace space) {
  own_space_ = space;
  carry_out(step(raft::SpaceChanged{space}));
}

void Driver::compact(Index through) {
  const std::optional<raft::Snapshot> base = snapshot_at(through);
  if (!base || is_withdrawn_) return;
  carry_out(step(raft::Compact{through}));
  ports_.log_store.compact(through, base->term, base->membership);
}

std::optional<raft::Snapshot> Driver::snapshot_at(Index index) const {
  const std::optional<Term> term = core_.term_at(index);
  if (!term) return std::nullopt;
  return raft::Snapshot{index, *term, *core_.membership_at(index)};
}

std::string Driver::name_of(MemberId member) const {
  const raft::Member* known = raft::find_member(membership(), member);
  return known ? known->name : std::string();
}

std::vector<std::string> Driver::names_of(const std::vector<MemberId>& members) const {
  std::vector<std::string> found;
  for (const MemberId member : members) found.push_back(name_of(member));
  return found;
}

raft::Membership Driver::everybody(Index applied) const {
  raft::Membership all = core_.membership();
  if (core_.membership_index() <= applied) return all;
  const auto before = core_.membership_at(lacks_state_ ? status().commit : applied);
  for (const MemberId id : raft::all_members(*before)) {
    if (!raft::is_member(all, id)) all.learners.push_back(*raft::find_member(*before, id));
  }
  return all;
}

bool Driver::begin_install(const raft::Snapshot& snapshot) {
  raft::Output output = step(raft::BeginInstall{snapshot});
  const bool may = output.may_install;
  carry_out(std::move(output));
  return may;
}

void Driver::abandon_install() { carry_out(step(raft::InstallAbandoned{})); }

void Driver::installed(raft::Snapshot snapshot) {
  while (!committed_.empty() && committed_.front().index <= snapshot.index) committed_.pop_front();
  carry_out(core_.installing() ? step(raft::Installed{std::move(snapshot)})
                               : step(raft::Compact{snapshot.index}));
}

bool Driver::has_committed(const raft::Snapshot& snapshot) const {
  const raft::Status now = status();
  return term_at(snapshot.index) == snapshot.term && snapshot.index <= std::min(now.commit, now.durable);
}

void Driver::hold_for_repair(bool on) {
  held_for_repair_ = on;
  post_slice();
}

void Driver::send(MemberId to, raft::Body body) {
  if (!is_withdrawn_) ports_.transport.send({self_, to, core_.status().term, std::move(body)});
}

void Driver::hold_applying(bool on) {
  held_ = on;
  post_slice();
}

}  // namespace holdfast::node
