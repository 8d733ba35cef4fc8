#include "tests/sim/roster.h"

#include <algorithm>

namespace holdfast::sim {

namespace {

const raft::Member* find(const std::vector<raft::Member>& members, MemberId id) {
  auto found =
      std::find_if(members.begin(), members.end(), [id](const raft::Member& one) { return one.id == id; });
  return found == members.end() ? nullptr : &*found;
}

/// Can it do without `lost`? Only those whose disk is on record vote for whoever has the log.
bool has_majority(const Members& members, const raft::Membership& membership, MemberId lost) {
  const auto helps = [&](const raft::Member& voter) {
    const Member* member = find(members, voter.id);
    return voter.id != lost && member && !voter.data_id.empty() && voter.data_id == member->data_id() &&
           !member->disk().damaged() && !member->is_forgetful(membership);
  };
  const auto helping = std::count_if(membership.voters.begin(), membership.voters.end(), helps);
  return static_cast<std::size_t>(helping) * 2 > membership.voters.size();
}

bool remembers(const std::vector<raft::RunId>& runs, raft::RunId run) {
  return std::find(runs.begin(), runs.end(), run) != runs.end();
}

/// Have all others who have a log a start of it on record that is not among `runs`?
bool all_know_more(const Members& members, const Oracle& oracle, const Member& member,
                   const std::vector<raft::RunId>& runs) {
  return std::all_of(members.begin(), members.end(), [&](const auto& other) {
    if (other->id() == member.id() || !has_log(*other, oracle)) return true;
    const raft::Member* record = sim::find(other->durable_membership(), member.id());
    return record && record->run && record->data_id == member.data_id() && !remembers(runs, record->run);
  });
}

/// Would it be survived if this membership prevailed?
bool survives(const Members& members, const raft::Membership& membership, MemberId id) {
  if (membership.is_joint()) return false;
  for (const auto& member : members) {
    if (has_lost_its_disk(*member, membership)) return false;
  }
  return !has_vote(membership, id) || has_majority(members, membership, id);
}

}  // namespace

const raft::Member* find(const raft::Membership& membership, MemberId id) {
  for (const auto* side : {&membership.voters, &membership.outgoing_voters, &membership.learners}) {
    if (const raft::Member* found = find(*side, id)) return found;
  }
  return nullptr;
}

bool has_vote(const raft::Membership& membership, MemberId id) {
  return find(membership.voters, id) || find(membership.outgoing_voters, id);
}

Member* find(const Members& members, MemberId id) {
  for (const auto& member : members) {
    if (member->id() == id) return member.get();
  }
  return nullptr;
}

std::string describe(const raft::Membership& membership) {
  const auto list = [](const std::vector<raft::Member>& members) {
    std::string text;
    for (const raft::Member& member : members) {
      if (!text.empty()) text += ' ';
      text += std::to_string(member.id.value()) + (member.data_id.empty() ? "?" : "");
    }
    return text;
  };
  std::string text = "{" + list(membership.voters) + "}";
  if (membership.is_joint()) text += " {" + list(membership.outgoing_voters) + "}";
  if (!membership.learners.empty()) text += " (" + list(membership.learners) + ")";
  return text;
}

Member* leader_of(const Members& members) {
  Member* leader = nullptr;
  for (const auto& member : members) {
    if (!member->up() || !member->node()->is_leader()) continue;
    if (!leader || leader->node()->status().term < member->node()->status().term) leader = member.get();
  }
  return leader;
}

bool has_log(const Member& member, const Oracle& oracle) {
  return member.disk().durable().last() > oracle.founded_at();
}

bool begins_otherwise(const Member& member, const Oracle& oracle) {
  const StoredLog& log = member.disk().issued();
  const auto& voters = log.base_membership.voters;
  const bool is_unwritten = log.entries.empty() && !voters.empty() && voters[0].data_id.empty();
  return is_unwritten && log.base != oracle.founded_at();
}

bool has_lost_its_disk(const Member& member, const raft::Membership& membership) {
  const raft::Member* recorded = find(membership, member.id());
  return recorded && !recorded->data_id.empty() &&
         (recorded->data_id != member.data_id() || member.disk().damaged() ||
          member.is_forgetful(membership));
}

bool has_majority(const Members& members, const raft::Membership& membership) {
  return has_majority(members, membership, MemberId());
}

void return_disk(const Members& members, const Oracle& oracle, Member& member) {
  const auto is_known = [&](const auto& other) {
    const raft::Member* record = find(other->logged_membership(), member.id());
    return record && record->data_id == member.data_id();
  };
  // The original of a clone has missed what the clone promised, just as an older copy.
  const bool stays = member.is_clone() ? !may_lose_disk(members, oracle, member.id()) ||
                                             !all_know_more(members, oracle, member, member.away_runs())
                                       : std::any_of(members.begin(), members.end(), is_known);
  if (stays) return member.keep_new_disk();
  member.return_disk();
}

bool all_have_their_disks(const Members& members, const raft::Membership& membership) {
  return std::none_of(members.begin(), members.end(), [&](const auto& member) {
    return member->disk_is_away() || has_lost_its_disk(*member, membership);
  });
}

bool may_be_put_back(const Members& members, const Oracle& oracle, const Member& member) {
  return member.copy() && !member.disk_is_away() && may_lose_disk(members, oracle, member.id()) &&
         all_know_more(members, oracle, member, *member.copy());
}

std::vector<Member*> who_can_tell(const Members& members, const Network& network, const Member& copy) {
  std::vector<Member*> able;
  for (const auto& other : members) {
    const bool reached = other->up() && !other->paused() && network.connected(other->id(), copy.id()) &&
                         network.connected(copy.id(), other->id());
    if (other->id() == copy.id() || !reached) continue;
    const raft::Member* record = find(*other->greeting().record, copy.id());
    if (record && record->run && record->data_id == copy.data_id() && !remembers(copy.runs(), record->run))
      able.push_back(other.get());
  }
  return able;
}

bool may_lose_disk(const Members& members, const Oracle& oracle, MemberId id) {
  const raft::Membership& committed = oracle.membership();
  if (!oracle.has_begun() || !survives(members, committed, id)) return false;
  for (const auto& member : members) {
    const bool is_new = !has_log(*member, oracle);
    if (member->is_founder() && has_vote(oracle.founders(), member->id()) && is_new) return false;
    if (!find(committed, member->id())) continue;
    if (!survives(members, member->logged_membership(), id)) return false;
    // If the entry that clears its own mark is not durable yet, a crash makes it an older copy again.
    const raft::Member* durable = find(member->durable_membership(), member->id());
    if (durable && durable->rolled_back) return false;
    if (member->disk().durable().hard_state.in_doubt) return false;
  }
  return true;
}

}  // namespace holdfast::sim
