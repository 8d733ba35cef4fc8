#include "raft/read_index.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"
#include "raft/data_ids.h"
#include "raft/doubt.h"
#include "raft/outbox.h"
#include "raft/replica.h"
#include "raft/replication.h"

namespace holdfast::raft {

void ReadIndex::begin(std::uint64_t round, Index commit, Instant now) {
  begun_ = now;
  for (const Question& question : waiting_) asked_.push_back({round, {question, commit}});
  waiting_.clear();
}

std::vector<ReadIndex::Answer> ReadIndex::confirmed(std::uint64_t round) {
  std::vector<Answer> answers;
  while (!asked_.empty() && asked_.front().round <= round) {
    answers.push_back(asked_.front().answer);
    asked_.pop_front();
  }
  return answers;
}

std::vector<ReadIndex::Question> ReadIndex::give_up() {
  std::vector<Question> open;
  for (const Asked& asked : asked_) open.push_back(asked.answer.question);
  open.insert(open.end(), waiting_.begin(), waiting_.end());
  asked_.clear();
  waiting_.clear();
  return open;
}

namespace {

/// The seeded bug's: the highest round that as many members as are a majority of the voters answered.
std::uint64_t confirmed_by_anybody(const Replica& replica) {
  std::vector<std::uint64_t> rounds = {replica.last_round};
  for (const auto& [id, progress] : replica.leading()->followers) rounds.push_back(progress.confirmed_round);
  std::sort(rounds.rbegin(), rounds.rend());
  return rounds[replica.membership().voters.size() / 2];
}

/// The highest round that a majority of the voters answered; this member answers its own at once.
std::uint64_t confirmed_round(const Replica& replica) {
  const Leader& leader = *replica.leading();
  if (HOLDFAST_SEEDED_BUG(learners_confirm_reads)) return confirmed_by_anybody(replica);
  return quorum::reached<std::uint64_t>(replica.membership(), [&](MemberId id) {
    if (!counts(replica, id)) return std::uint64_t{0};
    return id == replica.options.self ? replica.last_round : leader.followers.at(id).confirmed_round;
  });
}

void tell(Replica& replica, const ReadIndex::Answer& answer) {
  const auto [asker, id] = answer.question;
  if (asker == replica.options.self) {
    replica.output.confirmed.push_back({id, answer.read_index});
  } else {
    send(replica, asker, ReadIndexReply{id, answer.read_index});
  }
}

void answer(Replica& replica) {
  for (const ReadIndex::Answer& each : replica.leading()->reads.confirmed(confirmed_round(replica)))
    tell(replica, each);
}

void ask_leader(Replica& replica, std::uint64_t id) {
  send(replica, replica.leader, ReadIndexRequest{replica.options.seed + id});
}

}  // namespace

void confirm_leadership(Replica& replica, std::uint64_t id) {
  if (Leader* leader = replica.leading()) return leader->reads.ask({replica.options.self, id});
  // The leader counts a request as a confirmation.
  if (!replica.leader || has_unbounded_doubt(replica)) return replica.output.unconfirmed.push_back(id);
  auto& follower = std::get<Follower>(replica.role);
  follower.questions.push_back(id);
  follower.asked_at = replica.now;
  ask_leader(replica, id);
}

void ask_again(Replica& replica) {
  auto& follower = std::get<Follower>(replica.role);
  if (follower.questions.empty() || replica.now - follower.asked_at < replica.options.heartbeat_interval)
    return;
  follower.asked_at = replica.now;
  for (const std::uint64_t id : follower.questions) ask_leader(replica, id);
}

void give_up_questions(Replica& replica) {
  if (Leader* leader = replica.leading()) {
    for (const auto& [asker, id] : leader->reads.give_up())
      if (asker == replica.options.self) replica.output.unconfirmed.push_back(id);
  }
  if (auto* follower = std::get_if<Follower>(&replica.role)) {
    for (const std::uint64_t id : std::exchange(follower->questions, {}))
      replica.output.unconfirmed.push_back(id);
  }
}

void advance_reads(Replica& replica) {
  Leader& leader = *replica.leading();
  answer(replica);
  if (!own_term_committed(replica) && !HOLDFAST_SEEDED_BUG(read_before_the_no_op)) return;
  // If everybody hears from this leader now anyway, those that wait need not wait for the round under way: a
  // lost answer would hold them up.
  if (!leader.reads.may_begin(replica.now) && !(leader.heartbeat_due && leader.reads.has_waiting())) return;
  const bool older = replica.last_round > 0 && HOLDFAST_SEEDED_BUG(read_in_an_older_round);
  leader.reads.begin(older ? replica.last_round : ++replica.last_round, replica.commit, replica.now);
  leader.heartbeat_due = true;
  answer(replica);  // a single voter needs nobody
}

}  // namespace holdfast::raft
