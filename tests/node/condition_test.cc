#include "node/condition.h"

#include <functional>
#include <string>
#include <vector>

#include "tests/catch.h"

namespace holdfast::node {

using std::chrono::seconds;

namespace {

struct Case {
  const char* what;
  std::function<void(Facts&)> change;  ///< of a healthy follower in a cluster of three
  std::vector<std::string> names;
  std::string reason;  ///< a part of the first one's
};

const std::vector<Case> kCases = {
    {"a follower that keeps up", [](Facts&) {}, {}, ""},
    {"one that is stopped", [](Facts& facts) { facts.stopping = true; }, {"stopping"}, ""},
    {"one that nobody has contacted",
     [](Facts& facts) {
       facts.has_membership = facts.is_member = false;
       facts.freshness.leaderless = seconds(4);
       facts.others = facts.reached = 0;
     },
     {"no_cluster"},
     "holdfast member add"},
    {"one that was removed", [](Facts& facts) { facts.is_member = false; }, {"not_a_member"}, "removed"},
    {"one of a new cluster that waits for the others",
     [](Facts& facts) {
       facts.awaited_founders = {"n2", "n3"};
       facts.freshness.leaderless = seconds(4);
     },
     {"waits_for_founders", "no_leader"},
     "still waiting for: n2, n3;"},
    {"one that lacks the initial users",
     [](Facts& facts) { facts.awaits_users = true; },
     {"awaits_users"},
     "start all initial members"},
    {"one whose data is of an older release",
     [](Facts& facts) { facts.old_level = 9; },
     {"migrating"},
     "stop all members"},
    {"one whose data directory was put back to an older copy",
     [](Facts& facts) { facts.rolled_back = true; },
     {"older_copy"},
     "--accept-older-copy"},
    {"the same of the only voter, which may not lead whatever is accepted",
     [](Facts& facts) { facts.rolled_back = facts.is_only_voter = true; },
     {"older_copy"},
     "'holdfast status' against another member"},
    {"one without a leader",
     [](Facts& facts) {
       facts.freshness.leaderless = seconds(12);
       facts.reached = 1;
     },
     {"no_leader"},
     "for 12 s; it can reach 1 of 2 other members"},
    {"a few entries on their way",
     [](Facts& facts) {
       facts.backlog = 5000;
       facts.backlog_age = seconds(1);
     },
     {},
     ""},
    {"one that does not catch up",
     [](Facts& facts) { facts.freshness = {seconds(9), true, true, {}}; },
     {"behind"},
     "current 9 s ago"},
    {"one that has just started",
     [](Facts& facts) { facts.freshness.has_caught_up = false; },
     {"behind"},
     "since it started"},
    {"one that has discarded a commit",
     [](Facts& facts) {
       facts.in_doubt = true;
       facts.unsurveyed_voters = {"n2"};
     },
     {"in_doubt"},
     "waits for a leader or for n2;"},
    {"a leader whose followers take nothing",
     [](Facts& facts) {
       facts.leads = true;
       facts.backlog = 7;
       facts.backlog_age = seconds(9);
     },
     {"stalled"},
     "7 entries"},
    {"two members whose states differ",
     [](Facts& facts) { facts.disputed = true; },
     {"state_disputed"},
     "no majority"},
    {"lost files, which explain all other conditions",
     [](Facts& facts) {
       facts.stopping = true;
       facts.withdrawal = "has no files";
     },
     {"files_lost"},
     "has no files"},
    {"a checkpoint that does not fit",
     [](Facts& facts) { facts.space = {raft::DiskSpace::kLow, 100 << 20, 64 << 20}; },
     {"short_of_space"},
     "until its data disk has 80 MiB free and its next checkpoint fits"},
    {"a disk without a reserve",
     [](Facts& facts) { facts.space.left = raft::DiskSpace::kNone; },
     {"short_of_space"},
     "remove other files"},
    {"a full disk, and no leader",
     [](Facts& facts) {
       facts.freshness.leaderless = seconds(0);
       facts.space = {raft::DiskSpace::kLow, 10 << 20, 64 << 20};
     },
     {"no_leader", "short_of_space"},
     "for 0 s"},
};

}  // namespace

TEST_CASE("a member's conditions follow from what it knows") {
  for (const Case& each : kCases) {
    INFO(each.what);
    Facts facts;
    facts.others = facts.reached = 2;
    each.change(facts);
    const std::vector<Condition> found = conditions_of(facts);
    std::vector<std::string> names;
    for (const Condition& condition : found) names.push_back(condition.name);
    CHECK(names == each.names);
    if (!found.empty()) CHECK(found.front().reason.find(each.reason) != std::string::npos);
  }
}

TEST_CASE("a backlog is as old as the last moment in which there was none") {
  const Instant start{seconds(100)};
  Backlog backlog;
  backlog.look(Index(5), Index(5), start);
  backlog.look(Index(5), Index(9), start + seconds(1));
  backlog.look(Index(7), Index(20), start + seconds(4));
  CHECK(backlog.age(Index(7), start + seconds(5)) == seconds(4));
  SECTION("and restarts when what was known then is applied, though more has come") {
    backlog.look(Index(9), Index(30), start + seconds(6));
    CHECK(backlog.age(Index(9), start + seconds(7)) == seconds(1));
  }
  SECTION("without one it has no age") { CHECK(backlog.age(Index(9), start + seconds(60)) == Duration(0)); }
}

}  // namespace holdfast::node
