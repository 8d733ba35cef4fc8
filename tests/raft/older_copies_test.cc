#include "raft/quorum.h"
#include "tests/catch.h"
#include "tests/raft/bench.h"

using namespace holdfast;
using namespace holdfast::raft;
using namespace holdfast::raft::bench;

namespace {

Options options_with(std::vector<RunId> runs) {
  Options options = options_for(1);
  options.info.runs = std::move(runs);
  return options;
}

PeerInfo info_with(std::uint64_t number, std::vector<RunId> runs) {
  PeerInfo info;
  info.data_id = data_id_of(number);
  info.founding = Founding::kFounded;
  info.runs = std::move(runs);
  return info;
}

const Member& record_of(const Single& single, std::uint64_t number) {
  return *find_member(single.core.membership(), id(number));
}

/// Member 1 leads, and member 2 is connected with one start, which is on record.
struct LeaderOfTwoStarts : Single {
  LeaderOfTwoStarts() : Single(restored_with(3, {}), options_with({RunId(10)})) {
    become_leader();
    step(PeerConnected{id(2), info_with(2, {RunId(20)})});
    persist();
  }
};

void accept_all(Single& single, std::uint64_t from) {
  single.receive(from, single.core.status().term.value(), accepted(single.core.status().last.value()));
}

/// Does member 1, whose data remembers starts 10 and 11, vote for a candidate that has `recorded` of it?
bool votes(RunId recorded, bool rolled_back = false) {
  Single single(restored_with(3, {1}), options_with({RunId(10), RunId(11)}));
  RequestVote request{false, false, Index(7), Term(5), data_id_of(1), recorded, rolled_back};
  single.receive(2, 6, request);
  single.persist();
  return of_kind<VoteReply>(single.sent).back().second.granted;
}

}  // namespace

TEST_CASE("a leader puts the newest start of each member on record") {
  LeaderOfTwoStarts single;
  CHECK(record_of(single, 1).run == RunId(10));
  CHECK(record_of(single, 2).run == RunId(20));
  single.step(PeerConnected{id(2), info_with(2, {RunId(20), RunId(21)})});
  CHECK(record_of(single, 2).run == RunId(21));
  CHECK_FALSE(record_of(single, 2).rolled_back);
}

TEST_CASE("a member that does not remember its start on record counts only once it has caught up") {
  LeaderOfTwoStarts single;
  accept_all(single, 2);
  const Index before = single.core.status().commit;
  single.step(PeerConnected{id(2), info_with(2, {RunId(19), RunId(29)})});
  single.persist();
  CHECK(record_of(single, 2).rolled_back);
  CHECK(single.core.followers()[0].match == Index());
  accept_all(single, 2);
  CHECK(single.core.status().commit == before);
  accept_all(single, 3);
  CHECK(single.core.status().commit > before);
  CHECK_FALSE(record_of(single, 2).rolled_back);
  CHECK(record_of(single, 2).run == RunId(29));
}

TEST_CASE("what a member said before its start on record came there proves nothing") {
  Single single(restored_with(3, {}), options_with({RunId(10)}));
  single.step(PeerConnected{id(2), info_with(2, {RunId(20)})});
  // Another leader has heard of a later start.
  Membership membership = voters(3);
  membership.voters[1].run = RunId(21);
  Entry entry{Term(1), Index(1), EntryKind::kMembership, Blob()};
  entry.membership = std::make_shared<const Membership>(membership);
  single.receive(3, 1, AppendEntries{Index(), Term(), Index(1), 0, Index(), {entry}});
  single.persist();
  single.tick();
  const std::uint64_t term = single.core.status().term.value() + 1;
  single.receive(3, term, VoteReply{true, true});
  single.persist();
  const Output elected = single.receive(3, term, VoteReply{false, true});
  REQUIRE(single.core.status().role == Role::kLeader);
  CHECK(elected.reconnect == std::vector<MemberId>{id(2)});
  CHECK_FALSE(record_of(single, 2).rolled_back);

  SECTION("it says it again, and remembers") {
    single.step(PeerConnected{id(2), info_with(2, {RunId(20), RunId(21)})});
    CHECK_FALSE(record_of(single, 2).rolled_back);
  }
  SECTION("it says it again, and does not") {
    single.step(PeerConnected{id(2), info_with(2, {RunId(20)})});
    CHECK(record_of(single, 2).rolled_back);
  }
}

TEST_CASE("a member whose operator accepts an older copy counts at once") {
  LeaderOfTwoStarts single;
  PeerInfo info = info_with(2, {RunId(19), RunId(29)});
  info.accepts_older_copy = true;
  single.step(PeerConnected{id(2), info});
  CHECK_FALSE(record_of(single, 2).rolled_back);
}

TEST_CASE("a refusal of an acknowledged entry counts only if it came after the acknowledgement") {
  LeaderOfTwoStarts single;
  accept_all(single, 2);
  const Index match = single.core.followers()[0].match;
  const std::uint64_t term = single.core.status().term.value();
  single.step(PeerLost{id(2)});
  single.step(PeerConnected{id(2), info_with(2, {RunId(20)})});
  single.sent.clear();
  // It may have been under way since before.
  single.receive(2, term, AppendReply{false, match, Index(), Term(), 0});
  CHECK_FALSE(record_of(single, 2).rolled_back);
  const auto asked = of_kind<AppendEntries>(single.sent);
  REQUIRE_FALSE(asked.empty());
  single.receive(2, term, AppendReply{false, match, Index(), Term(), asked.back().second.round});
  CHECK(record_of(single, 2).rolled_back);
  CHECK(single.core.followers()[0].match == Index());
}

TEST_CASE("an older copy does not help a candidate that knows of a later start") {
  CHECK(votes(RunId()));
  CHECK(votes(RunId(11)));
  CHECK(votes(RunId(10)));
  CHECK_FALSE(votes(RunId(12)));
  CHECK_FALSE(votes(RunId(11), true));
}

TEST_CASE("who is told that its data is an older copy does not stand, until a leader has counted on it") {
  Single single(restored_with(3, {1}), options_with({RunId(10), RunId(11)}));
  PeerInfo info = info_with(2, {RunId(20)});
  info.recorded_run = RunId(12);
  single.step(PeerConnected{id(2), info});
  CHECK(single.core.status().rolled_back);
  single.tick();
  CHECK(single.core.status().role == Role::kFollower);

  Membership membership = voters(3);
  membership.voters[0].run = RunId(11);
  Entry entry{Term(2), Index(2), EntryKind::kMembership, Blob()};
  entry.membership = std::make_shared<const Membership>(membership);
  single.receive(2, 2, AppendEntries{Index(1), Term(1), Index(2), 0, Index(), {entry}});
  CHECK_FALSE(single.core.status().rolled_back);
  // A later entry does not have to be committed for that.
  entry.index = Index(3);
  single.receive(2, 2, AppendEntries{Index(2), Term(2), Index(2), 0, Index(), {entry}});
  CHECK_FALSE(single.core.status().rolled_back);
  single.persist();
  single.tick();
  CHECK(single.core.status().role == Role::kPreCandidate);
}

TEST_CASE("members that do not tell their starts are trusted as they are") {
  LeaderOfTwoStarts single;
  single.step(PeerConnected{id(2), info_with(2, {})});
  CHECK_FALSE(record_of(single, 2).rolled_back);
}
