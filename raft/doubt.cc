#include "raft/doubt.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/seeded_bug.h"
#include "raft/data_ids.h"
#include "raft/election.h"
#include "raft/outbox.h"
#include "raft/role.h"

namespace holdfast::raft {
namespace {

void settle_doubt(Replica& replica) {
  replica.hard_state_changed |= std::exchange(replica.hard_state.in_doubt, false);
  replica.survey = {};
}

std::pair<Term, Index> log_end(const SurveyReply& reply) { return {reply.last_term, reply.last_index}; }

SurveyReply own_survey_reply(const Replica& replica, std::uint64_t nonce = 0) {
  std::vector<MemberId> voters = all_members(replica.membership());
  std::erase_if(voters, [&](MemberId id) { return !is_voter(replica.membership(), id); });
  return {nonce, replica.hard_state.term, replica.log.last_term(), replica.log.last_index(),
          std::move(voters)};
}

SurveyReply newest_survey_reply(const Replica& replica) {
  SurveyReply newest = own_survey_reply(replica);
  for (const auto& [id, reply] : replica.survey.replies) {
    if (log_end(reply) > log_end(newest)) newest = reply;
  }
  return newest;
}

/// The discarded commit may have changed the membership, so the voters of the newest log are needed too.
std::set<MemberId> voters_to_survey(const Replica& replica) {
  std::set<MemberId> voters;
  for (const SurveyReply& reply : {own_survey_reply(replica), newest_survey_reply(replica)})
    voters.insert(reply.voters.begin(), reply.voters.end());
  voters.erase(replica.options.self);
  return voters;
}

std::uint64_t survey_nonce(const Replica& replica) {
  return replica.options.seed + (replica.survey.is_second_round ? 1 : 0);
}

/// A message needs a term, and a new member has none.
void send_survey(Replica& replica, MemberId to, Body body) {
  send_in_term(replica, to, std::max(replica.hard_state.term, Term(1)), std::move(body));
}

void record_survey_reply(Replica& replica, MemberId from, const SurveyReply& reply) {
  if (!replica.hard_state.in_doubt || reply.nonce != survey_nonce(replica)) return;
  if (shows_other_data(replica, from) || !voters_to_survey(replica).contains(from)) return;
  replica.survey.replies[from] = reply;
  if (!unsurveyed_voters(replica).empty()) return;

  if (!std::exchange(replica.survey.is_second_round, true)) {
    // Every forgotten promise was made to one of these members, in a term that the member had reached.
    Term highest;
    for (const auto& [id, each] : replica.survey.replies) highest = std::max(highest, each.term);
    if (highest >= replica.hard_state.term) become_follower(replica, highest.next(), MemberId());
    // Until the last reply, an old leader could still commit with a forgotten acknowledgement. Only later
    // replies are certain to show such an entry.
    replica.survey.replies.clear();
    return survey_voters(replica);
  }
  replica.survey.newest = log_end(newest_survey_reply(replica));
  if (covers_doubt(replica, replica.log.last_term(), replica.log.last_index())) settle_doubt(replica);
}

}  // namespace

bool has_unbounded_doubt(const Replica& replica) {
  return replica.hard_state.in_doubt && !replica.survey.newest;
}

bool covers_doubt(const Replica& replica, Term last_term, Index last_index) {
  if (!replica.hard_state.in_doubt) return true;
  return replica.survey.newest && std::pair(last_term, last_index) >= *replica.survey.newest;
}

std::vector<MemberId> unsurveyed_voters(const Replica& replica) {
  std::vector<MemberId> missing;
  if (!replica.hard_state.in_doubt) return missing;
  for (const MemberId id : voters_to_survey(replica)) {
    if (!replica.survey.replies.contains(id)) missing.push_back(id);
  }
  return missing;
}

void survey_voters(Replica& replica) {
  if (!replica.hard_state.in_doubt) return;
  // Voters that have replied are asked again, because the newest log may have lost uncommitted entries.
  for (const MemberId id : voters_to_survey(replica))
    send_survey(replica, id, SurveyRequest{survey_nonce(replica)});
}

bool receive_survey(Replica& replica, const Message& message) {
  if (const auto* const reply = std::get_if<SurveyReply>(&message.body)) {
    record_survey_reply(replica, message.from, *reply);
    return true;
  }
  const auto* const request = std::get_if<SurveyRequest>(&message.body);
  // A complete survey starts a new term, and a live leader can settle the doubt without that.
  if (request != nullptr && !leader_is_live(replica))
    send_survey(replica, message.from, own_survey_reply(replica, request->nonce));
  return request != nullptr;
}

void caught_up_with_leader(Replica& replica) {
  if (replica.log.term_at(replica.commit) != replica.hard_state.term) return;
  const Member* const record =
      find_member(*replica.log.memberships().at(replica.commit), replica.options.self);
  const std::vector<RunId>& runs = replica.options.info.runs;
  if (record != nullptr && (runs.empty() || record->run == runs.back())) settle_doubt(replica);
}

void review_doubt_at_start(Replica& replica) {
  if (voters_to_survey(replica).empty() || replica.options.info.accepts_older_copy ||
      HOLDFAST_SEEDED_BUG(damaged_commit_is_taken_for_a_torn_write))
    settle_doubt(replica);
}

}  // namespace holdfast::raft
