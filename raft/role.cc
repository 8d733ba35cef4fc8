#include "raft/role.h"

#include <utility>

#include "base/check.h"
#include "base/seeded_bug.h"
#include "raft/data_ids.h"
#include "raft/lone_voter.h"
#include "raft/member_records.h"
#include "raft/read_index.h"
#include "raft/replication.h"
#include "raft/slow_disks.h"

namespace holdfast::raft {

namespace {

void enter_term(Replica& replica, Term term, MemberId voted_for) {
  const HardState entered{term, voted_for, replica.hard_state.in_doubt};
  replica.hard_state_changed |= replica.hard_state != entered;
  replica.hard_state = entered;
  replica.turned_commands_down = false;
}

void leave_role(Replica& replica) {
  give_up_questions(replica);
  if (replica.is_leader()) postpone_election(replica);  // a leader has none
}

}  // namespace

void postpone_election(Replica& replica) {
  const Duration timeout = replica.options.election_timeout;
  // Half of it is many times what an election takes, so two seldom stand at the same moment; more would only
  // be waited for.
  const auto extra = replica.random.below(static_cast<std::uint64_t>(timeout.count()) / 2);
  replica.election_deadline = replica.now + timeout + Duration(static_cast<Duration::rep>(extra));
}

bool disk_is_stalled(const Replica& replica) {
  const std::optional<Instant> since = replica.persistence.waiting_since();
  return since && replica.now - *since >= replica.options.election_timeout;
}

namespace {

/// A voter; or one whose removal stands in its log and is not known to be committed. Only it may have that
/// entry: the others, who count by the membership before, need its vote and would not get it, since its log
/// is longer. So it finishes its own removal, elected by those who stay. Ref: Diss. §4.2.2
bool is_needed(const Replica& replica) {
  return replica.log.memberships().newest_since(replica.commit, [&](const Membership& membership) {
    return is_voter(membership, replica.options.self);
  }) != nullptr;
}

}  // namespace

bool may_campaign(const Replica& replica) {
  // A leader appends, and while a checkpoint is being installed nothing may be appended.
  return is_needed(replica) && may_stand(replica) && !replica.installing && !disk_is_stalled(replica) &&
         !is_storing_vote(replica) && !replica.options.lacks_state;
}

void become_follower(Replica& replica, Term term, MemberId leader) {
  INVARIANT(term >= replica.hard_state.term, "the term went back");
  leave_role(replica);
  if (term > replica.hard_state.term) enter_term(replica, term, MemberId());
  if (HOLDFAST_SEEDED_BUG(forget_the_vote_when_following))
    enter_term(replica, replica.hard_state.term, MemberId());
  replica.role = Follower();
  replica.leader = leader;
}

void become_pre_candidate(Replica& replica) {
  INVARIANT(!replica.is_leader(), "a leader does not campaign");
  leave_role(replica);
  replica.role = PreCandidate{{{replica.options.self, true}}};
  replica.leader = MemberId();
  postpone_election(replica);
}

void become_candidate(Replica& replica) {
  INVARIANT(!replica.is_leader(), "a leader does not campaign");
  leave_role(replica);
  enter_term(replica, term_to_stand_in(replica), replica.options.self);
  replica.role = Candidate();  // its own vote counts once it is durable
  replica.leader = MemberId();
  postpone_election(replica);
  // Those who lost the same leader at the same moment easily split their votes; once, they need not wait
  // long.
  if (std::exchange(replica.suspects, false))
    replica.election_deadline = replica.now + (replica.election_deadline - replica.now) / 4;
  else
    back_off(replica);
}

void become_leader(Replica& replica) {
  INVARIANT(std::holds_alternative<Candidate>(replica.role), "only a candidate becomes the leader");
  const Index first = replica.log.last_index().next();
  Leader leader;
  for (const MemberId id : all_members(replica.membership()))
    if (id != replica.options.self) leader.followers.emplace(id, new_progress(replica, id, first));
  leader.first_of_term = first;
  leader.uncommitted_bytes = bytes_behind_commit(replica);
  leader.next_heartbeat = replica.now + replica.options.heartbeat_interval;
  leader.heartbeat_due = true;
  replica.role = std::move(leader);
  replica.leader = replica.options.self;
  replica.has_known_leader = true;
  replica.failed_elections = 0;
  replica.has_led_alone |= is_alone(replica);
  // In front of the no-op: the first entry of a cluster's log must say whose data counts, and this leader
  // knows it of all who elected it. So there is a majority on record wherever there is a log at all; members
  // that had the no-op and not this knowledge could elect nobody, for ever.
  update_records(replica);
  append_as_leader(replica,
                   {replica.hard_state.term, replica.log.last_index().next(), EntryKind::kNoop, Blob()});
}

}  // namespace holdfast::raft
