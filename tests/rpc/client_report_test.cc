#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// The report of cluster/clients, on simulated time.
namespace holdfast::rpc {
namespace {

/// ana reads a/k at every member, and root reads b/k at the leader.
struct ReportedGates : Gates {
  using Names = std::set<std::string>;

  ReportedGates() {
    for (GatedMember& member : members())
      REQUIRE(begin(member, connect(member, "h1:1", ana), kGet)->verdict() == "ok");
    const GetRange other{config::KeyRange::one("b/k"), {}};
    REQUIRE(begin(leader(), connect(leader(), "h2:1", root), other)->verdict() == "ok");
  }

  ClientReport report(const std::string& token, const ShowClients& request = {}) {
    return answer_to<ClientReport>(follower(), token, request);
  }
  /// Creates the user "eve" with one permission, and returns her login.
  std::string user_with(const char* access, const char* scope) {
    change({{kAddUser, "eve", {}, {}, test::FakeSecrets::hash_of("pw")},
            {kAddRole, "eve"},
            {kGrantRights, "eve", {}, {*parse_right("read", "cluster"), *parse_right(access, scope)}},
            {kGrantRoles, "eve", {"eve"}}});
    return log_in("eve");
  }
  static Names users_of(const auto& rows) {
    Names users;
    for (const auto& row : rows) users.insert(row.user);
    return users;
  }
  static Names prefixes_of(const ClientReport& report) {
    Names prefixes;
    for (const PrefixUse& row : report.prefixes) prefixes.insert(row.prefix);
    return prefixes;
  }

  const std::string ana = log_in();
  const std::string root = log_in("root");
};

}  // namespace

TEST_CASE_METHOD(ReportedGates, "a follower adds up the clients of all members") {
  lease_of(ana);
  const ClientReport found = report(root, {"ana"});
  CHECK(found.missing.empty());
  REQUIRE(found.accounts.size() == 1);
  CHECK(found.accounts[0].connections == 3);
  CHECK(found.accounts[0].leases == 1);
  CHECK(found.accounts[0].logins == 1);
  REQUIRE(found.prefixes.size() == 1);
  CHECK(found.prefixes[0].prefix == "a/");
  CHECK(found.prefixes[0].requests_per_minute == 3);
  REQUIRE(found.tokens.size() == 1);
  CHECK(found.tokens[0].address == "h1");
}

TEST_CASE_METHOD(ReportedGates, "the report of clients names the members that did not respond") {
  forwarding_fails = ForwardResult::Fate::kNotSent;
  const ClientReport found = report(root, {"ana"});
  CHECK(found.missing.size() == 2);
  CHECK(found.accounts.at(0).connections == 1);
}

TEST_CASE_METHOD(ReportedGates, "the account with the largest share of any resource is listed first") {
  leader().context.watch_budget.set_limit(100'000);
  const bool is_ana = GENERATE(true, false);
  const auto watch =
      begin(leader(), connect(leader(), "h3:1", is_ana ? ana : root), WatchKeys{{kGet.range, {}}});
  const ClientReport found = report(root, {"", 1});
  REQUIRE(found.accounts.size() == 1);
  CHECK(found.accounts[0].user == (is_ana ? "ana" : "root"));
  CHECK(found.accounts[0].resource == "watches");
  CHECK(found.addresses.at(0).address == "h3");
  CHECK(ask(follower(), root, ShowClients{"", ShowClients::kMaxLimit + 1}) == "limit_exceeded");
}

TEST_CASE_METHOD(ReportedGates, "a user who may not read the cluster sees only their own clients") {
  const ClientReport own = report(ana);
  for (const Names& users :
       {users_of(own.accounts), users_of(own.addresses), users_of(own.prefixes), users_of(own.tokens)})
    CHECK(users == Names{"ana"});
  CHECK(ask(follower(), ana, ShowClients{"root"}) == "permission_denied");
  CHECK(users_of(report(root).accounts) == Names{"ana", "root"});
}

TEST_CASE_METHOD(ReportedGates, "only a cluster administrator sees the prefixes that they may not read") {
  SECTION("a user who reads the cluster") {
    const ClientReport found = report(user_with("read", "keys:b/"));
    CHECK(users_of(found.accounts) == Names{"ana", "eve", "root"});
    CHECK(prefixes_of(found) == Names{"b/"});
  }
  SECTION("an administrator") {
    CHECK(prefixes_of(report(user_with("administer", "cluster"))) == Names{"a/", "b/"});
  }
}

TEST_CASE_METHOD(ReportedGates, "a client that still watches with an expired token is listed first") {
  const IssuedToken token = issue_to_ana(seconds(10));
  auto watch = begin(leader(), connect(leader(), "h3:1", token.text), WatchKeys{{kGet.range, {}}});
  pass(seconds(11));
  const TokenUse first = report(root).tokens.at(0);
  CHECK(first.id == token.id);
  CHECK(first.address == "h3");
  CHECK(first.has_ended);
  watch.reset();
  CHECK_FALSE(report(root).tokens.at(0).has_ended);
}

}  // namespace holdfast::rpc
