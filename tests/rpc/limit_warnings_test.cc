#include "rpc/accounts/limit_warnings.h"

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

namespace holdfast::rpc {
namespace {

struct WarnedGates : Gates {
  /// Returns: the names of the member's warnings after an update.
  std::string warnings(GatedMember& at) {
    at.context.limit_warnings.update(at.context.member, at.loop.now(), log);
    std::string names;
    for (const node::Condition& warning : at.context.limit_warnings.active())
      names += (names.empty() ? "" : " ") + warning.name;
    return names;
  }

  GateLog log;
  std::size_t connections = 0;
};

}  // namespace

TEST_CASE_METHOD(WarnedGates,
                 "a limit that is close appears in the status, and is logged when it starts and ends") {
  follower().context.overload.set_connections([this] { return connections; }, 100);
  connections = 60;
  CHECK(warnings(follower()).empty());
  for (connections = 61; connections < 83; ++connections) CHECK(warnings(follower()) == "many_connections");
  const auto status = answer_to<MemberStatus>(follower(), "", OwnStatus{});
  CHECK(status.conditions.empty());
  CHECK(status.warnings.at(0).name == "many_connections");
  connections = 60;
  CHECK(warnings(follower()).empty());
  REQUIRE(log.lines.size() == 2);
  CHECK_THAT(log.lines[0], Catch::StartsWith("limit_near many_connections has 61 of at most 100"));
  CHECK(log.lines[1] == "limit_cleared many_connections");
}

TEST_CASE_METHOD(WarnedGates,
                 "the warning about watches starts when two members could not hold those of three") {
  const auto watch = begin(leader(), showing(leader(), log_in()), WatchKeys{{kGet.range, {}}});
  WatchBudget& budget = leader().context.watch_budget;
  budget.set_limit(budget.used_bytes() * 100 / 52);
  CHECK(warnings(leader()).empty());
  budget.set_limit(budget.used_bytes() * 100 / 54);
  CHECK(warnings(leader()) == "many_watches");
  CHECK_THAT(log.lines.at(0), Catch::Contains("could not absorb a restart"));
}

TEST_CASE_METHOD(WarnedGates,
                 "a token in use causes a warning before it expires, and afterward while it has a watch") {
  const std::string token = issue_to_ana(seconds(100)).text;
  issue_to_ana(seconds(50));  // never used
  auto watch = begin(leader(), connect(leader(), "h1:1", token), WatchKeys{{kGet.range, {}}});
  pass(seconds(45));
  CHECK(warnings(leader()).empty());
  pass(seconds(33));
  CHECK(warnings(leader()).empty());
  pass(seconds(3));
  CHECK(warnings(leader()) == "token_expiring");
  pass(seconds(20));
  CHECK(warnings(leader()) == "ended_credentials");
  watch.reset();
  CHECK(warnings(leader()).empty());
}

TEST_CASE(
    "a token with a long lifetime is expiring in its last 7 days, if it was used in the last 25 hours") {
  using std::chrono::days;
  using std::chrono::hours;
  const Instant now = Instant(days(300));
  const auto is_expiring_with = [now](milliseconds left, Duration unused) {
    auth::AccessToken token;
    token.ends = WallTime(days(1000)) + left;
    return is_expiring(token, {UserId(1), Instant(), now - unused, {}}, now, days(1000));
  };
  CHECK(is_expiring_with(days(7), hours(25)));
  CHECK_FALSE(is_expiring_with(days(7) + seconds(1), hours(0)));
  CHECK_FALSE(is_expiring_with(days(1), hours(26)));
}

TEST_CASE_METHOD(WarnedGates, "only the leader warns about a quota, from 80% of its size") {
  const std::string root = log_in("root");
  REQUIRE(ask(leader(), root, config::Put{"a/k", Blob(std::string(8000, 'v')), {}, {}}) == "ok");
  const auto set_quota = [&](std::uint64_t bytes) {
    const state::SetQuota quota{"team", {{*parse_right("write", "keys:a/")}, bytes, true}};
    REQUIRE(ask(leader(), root, quota) == "ok");
    return answer_to<QuotaList>(follower(), root, ListQuotas{}).quotas.at(0).used_bytes;
  };
  const std::uint64_t used = set_quota(1);
  set_quota(used * 100 / 79);
  CHECK(warnings(leader()).empty());
  set_quota(used * 100 / 81);
  CHECK(warnings(leader()) == "quota_near_limit");
  CHECK(warnings(follower()).empty());
}

TEST_CASE_METHOD(WarnedGates, "the leader warns when the cluster has 40,000 tokens and logins") {
  const auto log_in_until = [this](std::size_t total) {
    for (std::size_t count = leader().node.machine().auth().tokens().size(); count < total; ++count) {
      const state::AddToken login{std::to_string(count), "ana", minutes(5), test::FakeSecrets::hash_of("pw")};
      leader().node.propose(login, {}, seconds(10), [](const state::Reply&) {});
    }
    pass(seconds(1));
    REQUIRE(leader().node.machine().auth().tokens().size() == total);
  };
  log_in_until(39'999);
  CHECK(warnings(leader()).empty());
  log_in_until(40'000);
  CHECK(warnings(leader()) == "many_tokens");
}

TEST_CASE_METHOD(WarnedGates, "the leader warns when the cluster has 80% of the possible roles") {
  for (std::size_t count = leader().node.machine().auth().roles().size(); count < 799; ++count)
    change({{kAddRole, "r" + std::to_string(count)}});
  CHECK(warnings(leader()).empty());
  change({{kAddRole, "last"}});
  CHECK(warnings(leader()) == "many_records");
}

}  // namespace holdfast::rpc
