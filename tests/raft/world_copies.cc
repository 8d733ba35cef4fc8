#include <algorithm>

#include "raft/quorum.h"
#include "tests/raft/world.h"

/// Disks that are put back to an older copy of themselves, and what members say when they connect.
namespace holdfast::raft::bench {

const Membership& World::Disk::newest_membership() const {
  const auto newest =
      std::find_if(entries.rbegin(), entries.rend(), [](const Entry& entry) { return entry.membership; });
  return newest == entries.rend() ? membership : *newest->membership;
}

bool World::Disk::holds(Index index, std::optional<Term> term) const {
  if (base >= index) return true;
  const std::size_t position = index.value() - base.value();
  return position <= entries.size() && entries[position - 1].term == term;
}

/// One disk at a time is lost or put back, and only where the others can do without it. With two voters, one
/// is no minority; whichever membership in whichever log it is that prevails.
bool World::is_minority(MemberId id) const {
  return std::all_of(machines_.begin(), machines_.end(), [&](const auto& entry) -> bool {
    const Membership& membership = entry.second.core->membership();
    const bool harmed = entry.second.wiped || entry.second.rolled_back;
    return !harmed && !membership.is_joint() && (!is_voter(membership, id) || membership.voters.size() >= 3);
  });
}

/// Do all others have a start of it on record that those do not include? What nobody knows, nobody can notice
/// (docs/internals/raft.md, "Older copies").
bool World::is_known_to_lack(MemberId id, const std::vector<RunId>& runs) const {
  return std::all_of(machines_.begin(), machines_.end(), [&](const auto& entry) -> bool {
    const Disk& disk = entry.second.disk;
    if (entry.first == id || !disk.last()) return true;
    const Member* record = find_member(disk.newest_membership(), id);
    return record && record->run && record->data_id == machines_.at(id).data_id &&
           std::find(runs.begin(), runs.end(), record->run) == runs.end();
  });
}

void World::put_back(MemberId id) {
  Machine& machine = machines_.at(id);
  if (!machine.copy || !machine.copy->last() || !is_minority(id) || !is_known_to_lack(id, machine.copy->runs))
    return;
  ++older_copies_;
  if (machine.copy->newest_membership().voters.size() == 1) ++lone_copies_;
  machine.rolled_back = true;
  machine.forgotten = machine.disk;
  machine.disk = *machine.copy;
  begin_without(id);
}

/// Once the log says so for good, it is a member like others.
void World::look_whether_trusted() {
  for (auto& [id, machine] : machines_) {
    if (!machine.rolled_back) continue;
    const Core& core = *machine.core;
    const Member* record = find_member(core.membership(), id);
    const bool committed = core.membership_index() <= core.status().commit;
    if (committed && (!record || (record->run == machine.disk.runs.back() && !record->rolled_back)))
      machine.rolled_back = false;
  }
}

/// A documented limit: a copy of a lone voter that restarts after its removal is not detected.
bool World::is_removed_copy(MemberId id) const {
  const Machine& copy = machines_.at(id);
  if (!copy.rolled_back || copy.disk.newest_membership().voters.size() != 1) return false;
  const Member* record = find_member(machines_.at(leaders_.rbegin()->second).core->membership(), id);
  return !record || record->data_id != copy.data_id;
}

/// A documented limit: the only voter mistakes itself for a copy when a stale member reports a run from
/// before a rollback, and the entry that would explain the run has been compacted. The operator then wipes
/// that member.
bool World::misleads_lone_voter(const PeerInfo& info, MemberId to) const {
  const Machine& voter = machines_.at(to);
  const Membership& membership = voter.core->membership();
  const bool is_alone = membership.voters.size() == 1 && is_voter(membership, to);
  const bool forgot = std::ranges::find(voter.disk.runs, info.recorded_run) == voter.disk.runs.end();
  return is_alone && !voter.rolled_back && forgot && info.membership_index < voter.disk.base;
}

PeerInfo World::info_of(MemberId id, MemberId to) const {
  const Machine& machine = machines_.at(id);
  PeerInfo info;
  info.data_id = machine.data_id;
  info.runs = machine.disk.runs;
  info.founding = machine.core->status().unwritten ? Founding::kNew : Founding::kFounded;
  info.state_index = machine.disk.base;
  info.membership_index = machine.core->membership_index();
  info.settled_membership = machine.core->settled_membership_index();
  const Member* record = find_member(machine.core->membership(), to);
  if (record && record->data_id == machines_.at(to).data_id) info.recorded_run = record->run;
  if (misleads_lone_voter(info, to)) info.recorded_run = RunId();
  return info;
}

}  // namespace holdfast::raft::bench
