#include "rpc/methods/member_status.h"

#include <string>
#include <vector>

#include "tests/catch.h"

namespace holdfast::rpc {
namespace {

/// Three members that see each other, the first of which leads and has committed 100 entries.
struct Three {
  Three() {
    for (std::uint64_t id : {1, 2, 3}) {
      MemberStatus& member = members[id - 1];
      member.id = MemberId(id);
      member.name = "n" + std::to_string(id);
      member.answered = true;
      member.commit = Index(100);
      for (std::uint64_t other : {1, 2, 3}) {
        if (other != id) member.others.push_back({MemberId(other), true, Index(id == 1 ? 100 : 0)});
      }
    }
  }
  /// What the member at `from` knows of the one with that id.
  MemberStatus::Other& seen(std::size_t from, std::uint64_t id) {
    for (auto& other : members[from].others) {
      if (other.id == MemberId(id)) return other;
    }
    FAIL("a member does not see itself");
    return members[from].others.front();
  }
  std::vector<std::string> names(std::size_t member) const {
    std::vector<std::string> names;
    for (const auto& condition : members[member].conditions) names.push_back(condition.name);
    return names;
  }

  MemberStatus members[3];
};

using Names = std::vector<std::string>;

/// Nobody leads: the only voter, n1, came back with older data, and two learners have newer. Its log may end
/// in a higher term, since it has led alone.
struct OldVoter : Three {
  OldVoter() {
    const Term terms[] = {Term(1000), Term(4), Term(4)};
    for (std::size_t each : {0, 1, 2}) {
      members[each].last_term = terms[each];
      members[each].last = Index(40 + each);
      members[each].voters = {MemberId(1)};
      members[each].conditions = {{"no_leader", ""}};
    }
    members[0].conditions.insert(members[0].conditions.begin(), {"older_copy", "wait"});
  }
  std::string survivor() {
    const MemberStatus* const found = find_survivor(members);
    return found ? found->name : "nobody";
  }
};

}  // namespace

TEST_CASE_METHOD(Three, "members that see each other add nothing") {
  add_what_others_see(members);
  for (std::size_t each : {0, 1, 2}) CHECK(names(each).empty());
}

TEST_CASE_METHOD(Three, "who answers clients and is reached by no member is cut off") {
  seen(0, 3).reached = false;
  SECTION("not while one of them reaches it") {
    add_what_others_see(members);
    CHECK(names(2).empty());
  }
  SECTION("but when none does, with what it lacks") {
    seen(1, 3).reached = false;
    seen(0, 3).match = Index(60);
    add_what_others_see(members);
    CHECK(names(2) == Names{"cut_off", "behind"});
    CHECK(members[2].conditions[0].reason.find("n1, n2") != std::string::npos);
    CHECK(members[2].conditions[1].reason.find("last 40 entries") != std::string::npos);
  }
}

TEST_CASE_METHOD(Three, "what a silent member lacks is said by the leader, as far as that knows") {
  members[2].answered = false;
  members[2].others.clear();
  seen(0, 3).match = Index(GENERATE(0, 99, 100));
  const bool lacks = seen(0, 3).match == Index(99);
  add_what_others_see(members);
  CHECK(names(2) == (lacks ? Names{"behind"} : Names{}));
}

TEST_CASE_METHOD(OldVoter, "a cluster whose voters are all older copies goes on with the newest log") {
  SECTION("the longest of the newest term") { CHECK(survivor() == "n3"); }
  SECTION("a newer term counts more") {
    members[1].last_term = Term(5);
    CHECK(survivor() == "n2");
  }
  SECTION("of a member that answers") {
    members[2] = MemberStatus();
    CHECK(survivor() == "n2");
  }
  name_survivor(members);
  CHECK(names(0) == Names{"older_copy", "no_leader"});
  const std::string& reason = members[0].conditions[0].reason;
  CHECK(reason.find("start " + survivor() + " with --force-new-cluster") != std::string::npos);
}

TEST_CASE_METHOD(OldVoter, "nobody is to force a new cluster where the old one can go on") {
  SECTION("it has a leader") { members[1].leader = "n1"; }
  SECTION("the only voter has not said that its data is older") { members[0].conditions.clear(); }
  SECTION("a voter is away, and may come back") {
    for (std::size_t each : {1, 2}) members[each].voters = {MemberId(1), MemberId(4)};
  }
  SECTION("another voter has its data, and can lead if the older copy is accepted") {
    for (std::size_t each : {1, 2}) members[each].voters = {MemberId(1), MemberId(2)};
  }
  CHECK(survivor() == "nobody");
  name_survivor(members);
  for (const auto& condition : members[0].conditions)
    CHECK(condition.reason.find("force") == std::string::npos);
}

}  // namespace holdfast::rpc
