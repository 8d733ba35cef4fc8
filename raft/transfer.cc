#include "raft/transfer.h"

#include "raft/data_ids.h"
#include "raft/membership_change.h"
#include "raft/outbox.h"
#include "raft/role.h"

namespace holdfast::raft {

namespace {

/// A voter that the joint step removes would only have to hand over again.
bool may_take_over(const Replica& replica, MemberId id) {
  return id != replica.options.self && is_incoming_voter(replica.membership(), id) && counts(replica, id) &&
         !shows_other_data(replica, id);
}

std::optional<Error> why_no_transfer(const Replica& replica, MemberId to) {
  const Leader* leader = replica.leading();
  if (!leader) return Error{Errc::kNotLeader, "only the leader can transfer leadership"};
  if (leader->transfer && to && leader->transfer->to != to)
    return Error{Errc::kChangeInProgress, "leadership is already being transferred to another member"};
  if (to == replica.options.self) return Error{Errc::kInvalidArgument, "the member is already the leader"};
  if (to && !may_take_over(replica, to))
    return Error{Errc::kMemberNotFound,
                 "leadership can be transferred only to a voter, and no voter has that ID"};
  if (!to && !leader->transfer && !furthest_voter(replica))
    return Error{Errc::kUnavailable, "no other voter is responding"};
  return std::nullopt;
}

}  // namespace

void begin_transfer(Replica& replica, MemberId to, Handover why) {
  if (auto reason = why_no_transfer(replica, to)) {
    replica.output.refused = std::move(reason);
    return;
  }
  Leader& leader = *replica.leading();
  if (leader.transfer) return;
  if (!to) to = furthest_voter(replica);
  leader.transfer = Transfer{to, replica.now + replica.options.election_timeout, why};
}

void advance_transfer(Replica& replica) {
  Leader& leader = *replica.leading();
  if (leader.transfer && !may_take_over(replica, leader.transfer->to)) leader.transfer.reset();
  if (!leader.transfer && is_removed(replica)) {
    const MemberId to = furthest_voter(replica);
    if (!to) return become_follower(replica, replica.hard_state.term, MemberId());
    leader.transfer = Transfer{to, replica.now + replica.options.election_timeout, Handover::kRemoved};
  }
  if (!leader.transfer || leader.transfer->told) return;
  if (leader.followers.at(leader.transfer->to).match() != replica.log.last_index()) return;
  leader.transfer->told = true;
  send(replica, leader.transfer->to, TimeoutNow{leader.transfer->why});
}

void withdraw(Replica& replica) {
  const MemberId to = replica.is_leader() ? furthest_voter(replica) : MemberId();
  if (to) send(replica, to, TimeoutNow{Handover::kFilesLost});
  become_follower(replica, replica.hard_state.term, MemberId());
}

void abdicate(Replica& replica, MemberId to) {
  send(replica, to, TimeoutNow{Handover::kSlowDisk});
  become_follower(replica, replica.hard_state.term, MemberId());
}

bool is_ready_to_lead(const Replica& replica, MemberId id) {
  const Progress* const progress = replica.follower(id);
  return progress != nullptr && may_take_over(replica, id) && progress->space != DiskSpace::kNone &&
         replica.now - progress->last_heard < replica.options.election_timeout;
}

MemberId furthest_voter(const Replica& replica, bool (*is_eligible)(const Replica&, MemberId)) {
  MemberId best;
  for (const auto& [id, progress] : replica.leading()->followers) {
    if (is_eligible(replica, id) && (!best || progress.match() > replica.follower(best)->match())) best = id;
  }
  return best;
}

}  // namespace holdfast::raft
