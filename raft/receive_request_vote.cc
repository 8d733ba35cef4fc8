#include "base/seeded_bug.h"
#include "raft/data_ids.h"
#include "raft/election.h"
#include "raft/founding.h"
#include "raft/older_copies.h"
#include "raft/outbox.h"
#include "raft/receive.h"
#include "raft/role.h"
#include "raft/slow_disks.h"

namespace holdfast::raft {

namespace {

/// As far as the logs and this member's data are concerned.
bool deserves_vote(Replica& replica, const RequestVote& request) {
  const bool covers = replica.log.covered_by(request.last_index, request.last_term);
  if (covers && request.recorded_data_id == replica.options.info.data_id)
    hear_own_record(replica, request.recorded_run);
  return (covers || HOLDFAST_SEEDED_BUG(vote_for_a_shorter_log)) && may_help(replica, request);
}

/// Would this member vote so, if it came to it? Changes no vote, and nothing of it lasts.
void answer_pre_vote(Replica& replica, MemberId from, Term term, const RequestVote& question) {
  const bool grant = term > replica.hard_state.term && !leader_is_live(replica) &&
                     deserves_vote(replica, question) && !awaits_slow_election(replica);
  if (grant) allow_time_for_votes(replica);
  // Granted, it echoes the term asked for, which is how the asker knows what the answer belongs to. Refused,
  // it carries this member's own, in case that is news.
  if (grant)
    send_in_term(replica, from, term, VoteReply{true, true});
  else
    send(replica, from, VoteReply{true, false});
}

}  // namespace

/// Whoever asks is answered, member or not, voter here or not: the candidate's log may know of a membership
/// that this one has not heard of yet, and may be unable to win without this vote. It is the candidate that
/// counts by its own membership. Ref: Raft §6
void receive_request_vote(Replica& replica, MemberId from, Term term, const RequestVote& request) {
  if (request.pre_vote) return answer_pre_vote(replica, from, term, request);
  HardState& hard_state = replica.hard_state;
  const bool free_to_vote = (!replica.leader && (!hard_state.voted_for || hard_state.voted_for == from)) ||
                            HOLDFAST_SEEDED_BUG(vote_twice_in_a_term);
  if (!free_to_vote || !deserves_vote(replica, request)) return send(replica, from, VoteReply{false, false});
  if (!hard_state.voted_for) {
    hard_state.voted_for = from;
    replica.hard_state_changed = true;
  }
  postpone_election(replica);
  if (HOLDFAST_SEEDED_BUG(vote_without_persisting)) return send(replica, from, VoteReply{false, true, {}});
  const bool founds = begins_alike(replica, request);
  send_after_persist(replica, from,
                     VoteReply{false, true, founds ? replica.options.info.data_id : std::string()});
}

}  // namespace holdfast::raft
