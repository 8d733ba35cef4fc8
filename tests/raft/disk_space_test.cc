#include "tests/catch.h"
#include "tests/raft/bench.h"

using namespace holdfast;
using namespace holdfast::raft;
using namespace holdfast::raft::bench;

namespace {

AppendReply heard(std::uint64_t index, DiskSpace space) {
  AppendReply reply = accepted(index);
  reply.space = space;
  return reply;
}

AppendEntries command(bool spares_space) {
  AppendEntries append{Index(), Term(), Index(), 0, Index(), entries_of({1}), spares_space};
  return append;
}

}  // namespace

TEST_CASE("a leader goes by its own disk, and by those of a majority") {
  struct Row {
    DiskSpace own, second, third, left;
  };
  constexpr DiskSpace kNone = DiskSpace::kNone;
  constexpr DiskSpace kReserve = DiskSpace::kReserve;
  constexpr DiskSpace kLow = DiskSpace::kLow;
  constexpr DiskSpace kEnough = DiskSpace::kEnough;
  const std::vector<Row> table = {
      {kEnough, kEnough, kEnough, kEnough}, {kEnough, kNone, kEnough, kEnough},
      {kEnough, kLow, kLow, kLow},          {kEnough, kNone, kLow, kLow},
      {kEnough, kNone, kNone, kNone},       {kLow, kEnough, kEnough, kLow},
      {kReserve, kLow, kLow, kReserve},     {kNone, kEnough, kEnough, kNone},
  };
  for (const Row& row : table) {
    Single single(restored_with(3, {}));
    single.become_leader();
    single.step(SpaceChanged{row.own});
    single.receive(2, 1, heard(1, row.second));
    single.receive(3, 1, heard(1, row.third));
    CHECK(single.core.disk_space() == row.left);
  }
}

TEST_CASE("of a member that is silent the worst is feared that any other has said") {
  Single single(restored_with(3, {}));
  single.become_leader();
  single.pass(kElectionTimeout - milliseconds(1));
  single.receive(2, 1, heard(1, DiskSpace::kEnough));
  single.pass(milliseconds(1));
  single.receive(2, 1, heard(1, DiskSpace::kEnough));
  CHECK(single.core.disk_space() == DiskSpace::kEnough);
  single.receive(2, 1, heard(1, DiskSpace::kLow));  // and the third would be needed to do without it
  CHECK(single.core.disk_space() == DiskSpace::kLow);
}

TEST_CASE(
    "short of space a follower takes commands only from a leader that spares it, and none without any") {
  struct Row {
    DiskSpace space;
    bool spares;
    bool takes;
  };
  const std::vector<Row> table = {
      {DiskSpace::kEnough, false, true},   {DiskSpace::kLow, false, false},   {DiskSpace::kLow, true, true},
      {DiskSpace::kReserve, false, false}, {DiskSpace::kReserve, true, true}, {DiskSpace::kNone, true, false},
  };
  for (const Row& row : table) {
    Single single(restored_with(3, {}));
    single.step(SpaceChanged{row.space});
    single.receive(2, 1, command(row.spares));
    single.persist();
    CHECK(single.core.status().last == Index(row.takes ? 1 : 0));
    const auto replies = of_kind<AppendReply>(single.sent);
    REQUIRE(replies.size() == 1);
    CHECK(replies[0].second.accepted == row.takes);
    CHECK(replies[0].second.space == row.space);
  }
}

TEST_CASE("what a low follower turned down comes again once its leader spares space") {
  Cluster cluster(3);
  cluster.campaign(1);
  cluster[3].step(SpaceChanged{DiskSpace::kLow});
  cluster.propose(1, "put");
  cluster.pass(kHeartbeat * 3);
  CHECK(cluster[1].core.status().commit == Index(2));
  CHECK(cluster[3].core.status().last == Index(1));
  cluster[2].step(SpaceChanged{DiskSpace::kLow});
  cluster.pass(kHeartbeat * 3);
  CHECK(cluster[1].core.disk_space() == DiskSpace::kLow);
  CHECK(cluster[3].core.status().last == Index(2));
  // Now they are needed, and what frees something is committed by any two.
  cluster.isolate(2);
  cluster.propose(1, "delete");
  cluster.pass(kHeartbeat * 3);
  CHECK(cluster[1].core.status().commit == Index(3));
}

TEST_CASE("leadership is not sent where there is no space") {
  Single single(restored_with(3, {}));
  single.become_leader();
  single.receive(2, 1, heard(1, DiskSpace::kNone));
  single.receive(3, 1, heard(0, DiskSpace::kLow));
  single.step(TransferLeadership{});
  single.receive(3, 1, heard(1, DiskSpace::kLow));
  const auto told = of_kind<TimeoutNow>(single.sent);
  REQUIRE(told.size() == 1);
  CHECK(told[0].first == 3);
  Single full(restored_with(3, {}));
  full.receive(2, 1, AppendEntries());
  full.step(SpaceChanged{DiskSpace::kNone});
  full.receive(2, 1, TimeoutNow());
  CHECK(full.core.status().role == Role::kFollower);
}
