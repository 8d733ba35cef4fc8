#include "tests/catch.h"
#include "tests/raft/bench.h"

namespace holdfast::raft::bench {
namespace {

Restored in_doubt(std::uint64_t count, const std::vector<std::uint64_t>& log_terms) {
  Restored restored = restored_with(count, log_terms);
  restored.hard_state.in_doubt = true;
  return restored;
}

TEST_CASE("a member in doubt helps no election until all voters have replied, and then the newest log wins") {
  const bool all_are_in_doubt = GENERATE(false, true);
  Cluster cluster(3);
  cluster.isolate(3);
  cluster.restart(1, in_doubt(3, {1}));
  cluster.restart(2, all_are_in_doubt ? in_doubt(3, {1}) : restored_with(3, {1}));
  cluster.restart(3, all_are_in_doubt ? in_doubt(3, {1, 4}) : restored_with(3, {1, 4}));
  cluster.pass(10 * kElectionTimeout);
  CHECK_FALSE(cluster.leader());
  CHECK(cluster[1].core.unsurveyed_voters() == std::vector{id(3)});

  cluster.heal();
  cluster.pass(10 * kElectionTimeout);
  CHECK(cluster.leader() == 3U);
  CHECK(cluster[1].core.term() > Term(4));
  CHECK(cluster[1].core.term_at(Index(2)) == Term(4));
  CHECK_FALSE(cluster[1].stored_state.in_doubt);
}

TEST_CASE("a member in doubt casts no second vote in a term that it has forgotten") {
  Single single(in_doubt(3, {1}));
  const std::uint64_t nonce = options_for(1).seed;
  for (const std::uint64_t round : {0, 1}) {
    single.receive(2, 5, SurveyReply{nonce + round, Term(5), Term(1), Index(1), {}});
    single.receive(3, 1, SurveyReply{nonce + round - 1, Term(1), Term(1), Index(1), {}});
    CHECK(single.core.unsurveyed_voters() == std::vector{id(3)});  // that reply belongs to an earlier request
    single.receive(3, 1, SurveyReply{nonce + round, Term(1), Term(1), Index(1), {}});
  }
  CHECK_FALSE(single.core.status().in_doubt);

  single.receive(3, 5, RequestVote{false, false, Index(1), Term(1), data_id_of(1)});
  single.persist();
  CHECK_FALSE(of_kind<VoteReply>(single.sent).back().second.granted);
}

TEST_CASE("a leader commits nothing with the help of a member in doubt") {
  Single single(restored_with(3, {}));
  single.become_leader();
  const Status status = single.core.status();
  AppendReply reply = accepted(status.last.value());
  for (const bool doubt : {true, false}) {
    reply.in_doubt = doubt;
    single.receive(2, status.term.value(), reply);
    CHECK(single.core.status().own_term_committed == !doubt);
  }
}

TEST_CASE("the only voter, and a member whose operator accepts the risk, do not wait") {
  CHECK_FALSE(Single(in_doubt(1, {1})).core.status().in_doubt);
  Options options = options_for(1);
  options.info.accepts_older_copy = true;
  CHECK_FALSE(Single(in_doubt(3, {1}), options).core.status().in_doubt);
}

}  // namespace
}  // namespace holdfast::raft::bench
