#include "peer/handshake.h"

#include "peer/address_book.h"
#include "peer/copies.h"
#include "tests/catch.h"
#include "tests/peer/cluster.h"

namespace holdfast::peer::test {
namespace {

using raft::RunId;

std::vector<RunId> runs(const std::vector<std::uint64_t>& numbers) {
  return std::vector<RunId>(numbers.begin(), numbers.end());
}

/// As a process of member 2 says it whose data directory remembers these starts.
Hello hello_with(const std::vector<std::uint64_t>& numbers) {
  Identity self = identity(2);
  self.runs = runs(numbers);
  return hello_of(self, MemberId(1));
}

TEST_CASE("a member says whether it is new, and what it has on record of the other") {
  Identity self = identity(1);
  self.is_founder = true;
  Peer two{MemberId(2), "n2", kAnyPort, "data-2", RunId(7)};
  const Hello fresh = hello_of(self, MemberId(2), {two});
  CHECK(fresh.founding == raft::Founding::kNew);
  CHECK(fresh.recorded_data_id == "data-2");
  CHECK(fresh.recorded_run == RunId(7));
  self.state_index = Index(40);
  CHECK(hello_of(self, MemberId(2)).state_index == Index(40));
  self.membership_index = Index(3);
  CHECK(hello_of(self, MemberId(2)).founding == raft::Founding::kFounded);
  CHECK_FALSE(hello_of(self, MemberId(2)).state_index);
  CHECK(hello_of(self, MemberId(2)).recorded_data_id.empty());
  self.membership_index = {};
  self.is_founder = false;
  CHECK(hello_of(self, MemberId(2)).founding == raft::Founding::kFounded);
}

TEST_CASE("a member of an older release is refused on both sides, with the upgrade procedure") {
  const Peer record{MemberId(2), "n2", kAnyPort};
  Hello hello = hello_with({4});
  CHECK_FALSE(refuse(hello, identity(1), {record}));
  CHECK_FALSE(mistaken(hello, identity(1), record));
  hello.feature_level = kOldestServedLevel - 1;
  const auto refusal = refuse(hello, identity(1), {record});
  REQUIRE(refusal);
  CHECK(refusal->reason == RefusalReason::kOtherVersion);
  CHECK(refusal->explanation.contains("stop all members"));
  CHECK(mistaken(hello, identity(1), record) == refusal->explanation);
  CHECK_FALSE(is_for(hello, identity(1)));
}

TEST_CASE("founders that were given different states refuse each other") {
  Identity one = identity(1);
  Identity two = identity(2);
  one.is_founder = two.is_founder = true;
  one.state_index = Index(40);
  const Peer record{MemberId(2), "n2", kAnyPort};
  const auto refusal = [&] { return refuse(hello_of(two, MemberId(1)), one, {record}); };
  two.state_index = Index(GENERATE(0, 41));
  REQUIRE(refusal());
  CHECK(refusal()->reason == RefusalReason::kOtherState);
  CHECK(refusal()->explanation.find("a state at entry 40") != std::string::npos);
  CHECK(refusal()->explanation.find("start all members of a new cluster with the same file") !=
        std::string::npos);
  SECTION("not if the states end alike") {
    two.state_index = Index(40);
    CHECK_FALSE(refusal());
  }
  SECTION("not if one of them has a log") {
    (GENERATE(true, false) ? one : two).membership_index = Index(44);
    CHECK_FALSE(refusal());
  }
}

TEST_CASE(
    "a founder is displaced by a member that has a later membership with another data directory for it") {
  Identity wiped = identity(2);
  wiped.is_founder = true;
  wiped.data_id = "data-of-an-empty-disk";
  Identity one = identity(1);
  one.membership_index = Index(5);
  Peer record{MemberId(2), "n2", kAnyPort, "data-2"};
  const auto says = [&] { return hello_of(one, MemberId(2), {record}); };
  CHECK(displaces(says(), wiped));
  SECTION("not if it is the one on record, or none is") {
    record.data_id = GENERATE("data-of-an-empty-disk", "");
    CHECK_FALSE(displaces(says(), wiped));
  }
  SECTION("not if its own membership is as new") {
    wiped.membership_index = Index(5);
    CHECK_FALSE(displaces(says(), wiped));
  }
  SECTION("not by another cluster, nor by what is meant for another member") {
    Hello hello = says();
    hello.expected = MemberId(3);
    CHECK_FALSE(displaces(hello, wiped));
    one.cluster = ClusterId(8);
    CHECK_FALSE(displaces(says(), wiped));
  }
  SECTION("not one that joined: it may come back with a new disk") {
    wiped.is_founder = false;
    CHECK_FALSE(displaces(says(), wiped));
  }
}

TEST_CASE(
    "of two processes of one member the second is refused unless the record shows that the first is a copy") {
  struct Case {
    const char* what;
    std::vector<std::uint64_t> there, coming;
    std::uint64_t on_record;
    bool is_copy;
    std::uint64_t dialed = 0;
  };
  const std::vector<Case> cases = {
      {"the same process dials again", {1, 2}, {1, 2}, 2, false},
      {"a snapshot of the running member", {1, 2}, {1, 2, 3}, 2, true},
      {"the same, at the address that was dialed", {1, 2}, {1, 2, 3}, 2, true, 3},
      {"the same, before the member's start is on record", {1, 2}, {1, 2, 3}, 1, true, 3},
      {"a copy came first, and cannot be dialed", {1, 2, 3}, {1, 2, 4}, 2, false, 4},
      {"a copy came first, and can be dialed", {1, 2, 3}, {1, 2, 4}, 2, true, 3},
      {"a cloned machine", {1, 2}, {1, 3}, 2, true},
      {"two machines with one --name, and nothing on record", {1}, {2}, 0, true},
      {"the copy came first, and the log knows the other", {1, 3}, {1, 2, 4}, 2, false},
      {"neither remembers what is on record", {1, 3}, {1, 4}, 2, true},
      {"a version that does not tell its starts is there", {}, {1}, 1, false},
      {"a version that does not tell its starts comes", {1}, {}, 1, false},
  };
  for (const Case& each : cases) {
    INFO(each.what);
    Peer record{MemberId(2), "n2", kAnyPort, "data-2", RunId(each.on_record)};
    CHECK(is_second_copy(hello_with(each.coming), hello_with(each.there), {record}, RunId(each.dialed)) ==
          each.is_copy);
  }
  CHECK(is_second_copy(hello_with({1, 3}), hello_with({1, 2}), {}));
}

TEST_CASE("a process is superseded only if it lacks a current, committed record that its rival has") {
  Identity self = identity(1);
  self.membership_index = self.settled_membership = Index(5);
  const auto lineage = [&self](const std::vector<std::uint64_t>& own, std::uint64_t on_record) {
    Hello coming = hello_with(own);
    coming.membership_index = Index(5);
    const Peer record{MemberId(2), "n2", kAnyPort, "data-2", RunId(on_record)};
    return lineage_of(coming, hello_with({1, 2, 3}), self, {record});
  };
  CHECK(lineage({1, 2, 3, 4}, 3) == Lineage::kDescendant);
  CHECK(lineage({1, 4}, 3) == Lineage::kSuperseded);
  CHECK(lineage({1, 4}, 2) == Lineage::kSuperseded);
  CHECK(lineage({1, 4}, 1) == Lineage::kUnknown);
  CHECK(lineage({1, 4}, 0) == Lineage::kUnknown);
  CHECK(lineage({1, 4}, 9) == Lineage::kUnknown);
  CHECK(lineage({1, 2}, 3) == Lineage::kUnknown);
  self.settled_membership = Index(4);
  CHECK(lineage({1, 4}, 3) == Lineage::kUnknown);
  self.membership_index = Index(4);
  CHECK(lineage({1, 4}, 3) == Lineage::kUnknown);
}

TEST_CASE("only a rival that has answered the challenge for this start proves a copy") {
  Identity self = identity(2);
  Peer dialed{MemberId(1), "n1", Endpoint{"n1", 1}};
  const auto is_proven = [&](const std::vector<std::uint64_t>& own, Lineage lineage,
                             std::uint64_t answered_run) {
    self.runs = runs(own);
    AnsweredChallenges answered;
    answered.add(RunId(answered_run));
    Refusal refusal = refuse_second_copy(hello_with(own), hello_with({1, 2}), lineage, "h:1", answered);
    refusal.peer_address = "n1:1";
    return proves_copy(std::get<Refusal>(decode(encode(refusal)).value()), self, dialed);
  };
  CHECK(is_proven({1, 2, 3}, Lineage::kDescendant, 3));
  CHECK_FALSE(is_proven({1, 2, 3}, Lineage::kDescendant, 4));
  CHECK_FALSE(is_proven({1, 2, 3, 4}, Lineage::kDescendant, 3));
  CHECK_FALSE(is_proven({1, 3}, Lineage::kUnknown, 3));
  CHECK(is_proven({1, 3}, Lineage::kSuperseded, 3));
  CHECK_FALSE(is_proven({1, 3, 4}, Lineage::kSuperseded, 3));

  SECTION("a process that may have locked out its rival stays") {
    self.has_answered_challenge = true;
    CHECK_FALSE(is_proven({1, 2, 3}, Lineage::kDescendant, 3));
    CHECK_FALSE(is_proven({1, 3}, Lineage::kSuperseded, 3));
  }
  SECTION("the records of a copied cluster do not count") {
    dialed.elsewhere = {dialed.endpoint};
    dialed.endpoint = Endpoint{"n1.production", 1};
    CHECK_FALSE(is_proven({1, 3}, Lineage::kSuperseded, 3));
  }
}

TEST_CASE("members with different patterns refuse each other, and a missing pattern is no mismatch") {
  Identity self = identity(1);
  Hello hello = hello_with({1});
  const Peer peer{MemberId(2), "n2", kAnyPort};
  self.member_pattern = GENERATE("", "n{n}.a:1");
  hello.member_pattern = GENERATE("", "n{n}.a:1", "n{n}.b:1");
  const bool differs = self.member_pattern == "n{n}.a:1" && hello.member_pattern == "n{n}.b:1";
  CHECK(refuse(hello, self, {peer}).has_value() == differs);
  CHECK(mistaken(hello, self, peer).has_value() == differs);
  CHECK(is_for(hello, self) == !differs);
}

TEST_CASE("a member without a pattern accepts only the pattern of its voters or of its cluster list") {
  raft::Membership membership;
  membership.voters = {{MemberId(2), "n2", "n2.a:1"}, {MemberId(3), "n3", "not-converted:1"}};
  membership.desired_size = GENERATE(0, 3);
  AddressBook addresses({{"n2", Endpoint{"n2.moved", 1}}}, false);
  addresses.set_membership(membership);
  Identity self = identity(1);
  self.voter_addresses = addresses.voter_addresses();
  Hello hello = hello_with({1});
  hello.member_pattern = GENERATE("", "n{n}.a:1", "n{n}.moved:1", "n{n}.copy:1");
  const bool differs = membership.desired_size != 0 && hello.member_pattern == "n{n}.copy:1";
  CHECK(refuse(hello, self, {Peer{MemberId(2), "n2", kAnyPort}}).has_value() == differs);
  CHECK(is_for(hello, self) == !differs);
}

TEST_CASE("a member with a pattern dials a recorded address only until its cluster is converted") {
  const Endpoint recorded{"old", 1};
  const Endpoint by_pattern{"new", 1};
  AddressBook addresses({{"n2", by_pattern}}, true);
  const Peer peer{MemberId(2), "n2", recorded};
  CHECK(addresses.locate(peer).elsewhere == std::vector{recorded});

  raft::Membership converted;
  converted.desired_size = 3;
  addresses.set_membership(converted);
  CHECK(addresses.locate(peer).endpoint == by_pattern);
  CHECK(addresses.locate(peer).elsewhere.empty());
  CHECK(addresses.locate({MemberId(9), "replica", recorded}).endpoint == recorded);

  Hello unconverted = hello_with({1});
  unconverted.peer_address = recorded.to_string();
  CHECK(addresses.learn(unconverted));
  CHECK(addresses.locate(peer).elsewhere == std::vector{recorded});
}

TEST_CASE("consensus hears an address, and a record only of its own data") {
  Identity self = identity(1);
  self.membership_index = Index(5);
  Hello hello = hello_with({4});
  hello.peer_address = "10.0.0.2:2380";
  hello.recorded_data_id = "data-1";
  hello.recorded_run = RunId(9);
  hello.membership_index = Index(5);
  hello.settled_membership = Index(4);
  const raft::PeerInfo info = info_of(hello, self);
  CHECK(info.peer_address == "10.0.0.2:2380");
  CHECK(info.recorded_run == RunId(9));
  CHECK(info.membership_index == Index(5));
  CHECK(info.settled_membership == Index(4));
  hello.recorded_data_id = "data-of-a-disk-before";
  CHECK_FALSE(info_of(hello, self).recorded_run);
}

}  // namespace
}  // namespace holdfast::peer::test
