#include "tests/catch.h"
#include "tests/raft/bench.h"

/// When a cluster may begin: with empty logs, or with logs that begin behind the state of a backup.
using namespace holdfast;
using namespace holdfast::raft;
using namespace holdfast::raft::bench;

namespace {

/// What member 1 of three founders begins with that were given a state which ends at that entry.
Restored founder_of(std::uint64_t state_index) {
  Restored restored;
  restored.membership = voters(3);
  for (Member& founder : restored.membership.voters) founder.data_id.clear();
  if (state_index == 0) return restored;
  restored.base_index = restored.applied = Index(state_index);
  restored.base_term = restored.hard_state.term = Term(1);
  return restored;
}

void connect(Single& single, std::uint64_t number, Founding founding, std::uint64_t state_index) {
  PeerInfo info{data_id_of(number), founding};
  info.state_index = Index(state_index);
  single.step(PeerConnected{id(number), info});
}

bool grants(Single& single, std::uint64_t last, std::uint64_t last_term) {
  single.sent.clear();
  single.receive(2, single.core.status().term.value() + 1,
                 RequestVote{false, false, Index(last), Term(last_term)});
  single.persist();
  const auto replies = of_kind<VoteReply>(single.sent);
  return replies.size() == 1 && replies[0].second.granted;
}

}  // namespace

TEST_CASE("founders that begin with the same state found a cluster behind it") {
  Single single(founder_of(40));
  CHECK(single.core.status().unwritten);
  CHECK(single.core.membership_index() == Index());
  CHECK(single.core.awaited_founders() == std::vector<MemberId>{id(2), id(3)});
  single.tick();
  CHECK(single.core.status().role == Role::kFollower);
  connect(single, 2, Founding::kNew, 40);
  CHECK_FALSE(grants(single, 40, 1));
  connect(single, 3, Founding::kNew, 40);
  CHECK(single.core.awaited_founders().empty());

  SECTION("it helps another one, and says whose vote it is") {
    CHECK(grants(single, 40, 1));
    CHECK(of_kind<VoteReply>(single.sent)[0].second.data_id == data_id_of(1));
  }
  SECTION("it leads, and puts on record who elected it behind the state") {
    single.become_leader();
    REQUIRE_FALSE(single.stored.empty());
    CHECK(single.stored[0].index == Index(41));
    REQUIRE(single.stored[0].membership);
    CHECK(single.stored[0].membership->voters[0].data_id == data_id_of(1));
    CHECK_FALSE(single.core.status().unwritten);
    CHECK(single.core.membership_index() == Index(41));
  }
}

TEST_CASE("founders that begin with different states wait for each other for ever") {
  const std::uint64_t other = GENERATE(0, 39, 41);
  Single single(founder_of(40));
  connect(single, 2, Founding::kNew, 40);
  connect(single, 3, Founding::kNew, other);
  CHECK(single.core.awaited_founders() == std::vector<MemberId>{id(3)});
  single.tick();
  CHECK(single.core.status().role == Role::kFollower);
  CHECK_FALSE(grants(single, 40, 1));
  CHECK_FALSE(grants(single, 41, 1));
}

TEST_CASE("an empty log is not helped by one that begins with a state") {
  Single single(founder_of(0));
  connect(single, 2, Founding::kNew, 40);
  connect(single, 3, Founding::kNew, 40);
  CHECK(single.core.awaited_founders() == std::vector<MemberId>{id(2), id(3)});
  CHECK_FALSE(grants(single, 40, 1));
}

TEST_CASE("a founder that was restored again does not found beside a cluster that was written to") {
  Single single(founder_of(40));
  connect(single, 2, Founding::kNew, 40);
  connect(single, 3, Founding::kFounded, 0);
  single.tick();
  CHECK(single.core.status().role == Role::kFollower);
  CHECK_FALSE(grants(single, 40, 1));
  // Nor does it help the cluster that has another disk of this member on record.
  CHECK_FALSE(grants(single, 57, 3));
}

TEST_CASE("who joins a cluster whose log begins behind a state founds none") {
  Restored checkpoint = founder_of(40);
  Options options = options_for(1);
  options.info.founding = Founding::kFounded;
  Single joined(checkpoint, options);
  CHECK_FALSE(joined.core.status().unwritten);
  CHECK(joined.core.awaited_founders().empty());
  for (const std::uint64_t other : {2, 3}) connect(joined, other, Founding::kNew, 40);
  joined.tick();
  CHECK(joined.core.status().role == Role::kFollower);
}
