#include "tests/catch.h"
#include "tests/raft/bench.h"

using namespace holdfast;
using namespace holdfast::raft;
using namespace holdfast::raft::bench;

namespace {

constexpr milliseconds kWork{5000};

}  // namespace

TEST_CASE("a leader announces long work, and keeps leading while all are busy with it") {
  Single single(restored_with(3, {}));
  single.become_leader();
  const Output announced = single.step(LongWork{kWork});
  CHECK(of_kind<AppendEntries>(announced.send).size() == 2);
  single.pass(kWork - milliseconds(1));
  single.tick();
  CHECK(single.core.status().role == Role::kLeader);
  // Nobody was heard for long, and by now they should have been.
  single.pass(milliseconds(1) + kHeartbeat);
  single.tick();
  CHECK(single.core.status().role == Role::kFollower);
}

TEST_CASE("a follower that is busy with long work calls for no election, and helps nobody with one") {
  Single single(restored_with(3, {1}, 1));
  single.receive(2, 1, AppendEntries{Index(1), Term(1), Index(1), 0, Index(), {}});
  REQUIRE(single.core.status().leader == id(2));
  single.step(LongWork{kWork});
  CHECK(single.core.deadline() >= single.now + kWork);
  single.pass(kWork - milliseconds(1));
  single.step(Tick{});
  CHECK(single.core.status().role == Role::kFollower);
  RequestVote question;
  question.last_index = Index(1);
  question.last_term = Term(1);
  question.pre_vote = true;
  const Output answer = single.receive(3, 2, question);
  REQUIRE(of_kind<VoteReply>(answer.send).size() == 1);
  CHECK_FALSE(of_kind<VoteReply>(answer.send)[0].second.granted);
  single.tick();
  CHECK(single.core.status().role == Role::kPreCandidate);
}
