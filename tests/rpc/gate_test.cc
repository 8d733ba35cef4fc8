#include "rpc/auth/gate.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// Logins and tokens in a cluster of three, on simulated time.
namespace holdfast::rpc {
namespace {

state::RegisterInstance instance_without_lease(const std::string& service) {
  state::RegisterInstance wish{service, {}, {}, true};
  wish.instance.id = "1";
  wish.instance.address = "10.0.0.1";
  return wish;
}

}  // namespace

TEST_CASE_METHOD(Gates, "a login ends five minutes after its last use, at whichever member that was") {
  GatedMember& at = GENERATE(true, false) ? leader() : follower();
  const std::string token = log_in();
  for (int use = 0; use < 2; ++use) {
    pass(seconds(290));
    REQUIRE(ask(at, token, kGet) == "ok");
  }
  pass(seconds(295));
  CHECK(tokens() == 1);
  pass(seconds(10));
  CHECK(tokens() == 0);
  CHECK(ask(at, token, kGet) == "invalid_token");
  CHECK(leader().node.machine().leases().all().empty());
}

TEST_CASE_METHOD(Gates, "a login that is used all the time is renewed once a minute") {
  const std::string token = log_in();
  for (int use = 0; use < 30; ++use) {
    REQUIRE(ask(follower(), token, kGet) == "ok");
    pass(seconds(5));
  }
  CHECK(renewals_passed_on == 3);
}

TEST_CASE_METHOD(Gates, "an open watch or a wait for a lock keeps its login alive") {
  const std::string token = log_in();
  std::unique_ptr<Asking> open;
  SECTION("a watch") {
    open = begin(follower(), showing(follower(), token), WatchKeys{{kGet.range, {}}});
    REQUIRE(open->verdict() == "ok");
  }
  SECTION("a wait") {
    REQUIRE(ask(leader(), token, claim("a/l", lease_of(token))) == "ok");
    open = begin(follower(), showing(follower(), token), claim("a/l", lease_of(token)));
    REQUIRE(open->verdict() == "waits");
  }
  pass(minutes(7));
  CHECK(tokens() == 1);
  open.reset();
  pass(seconds(305));
  CHECK(tokens() == 0);
}

TEST_CASE_METHOD(Gates, "an issued token ends at its time on every member, used or not") {
  const std::string token =
      answer_to<IssuedToken>(follower(), log_in("root"), IssueToken{"ana", minutes(6)}).text;
  pass(seconds(355));
  for (GatedMember* at : {&leader(), &follower()}) CHECK(ask(*at, token, kGet) == "ok");
  pass(seconds(5));
  for (GatedMember* at : {&leader(), &follower()}) CHECK(ask(*at, token, kGet) == "invalid_token");
}

TEST_CASE_METHOD(Gates, "a member that has not applied a login waits for it") {
  GatedMember& behind = follower();
  behind.is_cut_off = true;
  const std::string token = log_in();
  CHECK(token.substr(token.find('.') + 1) == std::to_string(leader().node.machine().applied().value()));
  const auto watch = begin(behind, showing(behind, token), WatchKeys{{kGet.range, {}}});
  pass(seconds(2));
  CHECK(watch->verdict() == "waits");
  behind.is_cut_off = false;
  pass(seconds(1));
  CHECK(watch->verdict() == "ok");
}

TEST_CASE_METHOD(Gates, "a read at a member that is behind is judged by the state that answers it") {
  const std::string token = log_in();
  REQUIRE(ask(follower(), token, kGet) == "ok");
  follower().is_cut_off = true;
  const bool ends_token = GENERATE(true, false);
  change({ends_token ? auth::Change{kEndTokens, "ana"} : auth::Change{kRevokeRoles, "ana", {"a"}}});
  const auto read = begin(follower(), showing(follower(), token), kGet);
  follower().is_cut_off = false;
  pass(seconds(1));
  CHECK(read->verdict() == (ends_token ? "invalid_token" : "permission_denied"));
}

TEST_CASE_METHOD(Gates, "the leader rejects a write with a revoked token that a lagging member accepts") {
  const std::string token = log_in();
  const auto stream = showing(follower(), token, true);
  REQUIRE(begin(follower(), stream, kGet)->verdict() == "ok");
  follower().is_cut_off = true;
  change({{kEndTokens, "ana"}});
  for (const Request& write :
       {Request(config::Put{"a/k", Blob("v"), {}, {}}), Request(state::GrantLease{seconds(5)})})
    CHECK(begin(follower(), stream, write)->verdict() == "invalid_token");
  CHECK(leader().node.machine().config().find("a/k") == nullptr);
  follower().is_cut_off = false;
  pass(seconds(4));
  CHECK(begin(follower(), stream, kGet)->verdict() == "invalid_token");
}

TEST_CASE_METHOD(Gates, "renewals outlast a token that was used before the member applied its login") {
  GatedMember& lagging = follower();
  lagging.is_cut_off = true;
  const std::string token = log_in();
  const KeepAlive renewal{{lease_of(token)}};
  const auto connection = showing(lagging, token, GENERATE(true, false));
  REQUIRE(begin(lagging, connection, renewal)->verdict() == "ok");
  change({{kEndTokens, "ana"}});
  lagging.is_cut_off = false;
  pass(seconds(1));
  CHECK(begin(lagging, connection, renewal)->verdict() == "ok");
  CHECK(begin(lagging, connection, state::GrantLease{seconds(5)})->verdict() == "invalid_token");
  CHECK(ask(lagging, token, renewal) == "invalid_token");
}

TEST_CASE_METHOD(Gates, "a user lists their own live tokens page by page, and revokes one") {
  const std::string root = log_in("root");
  const auto issue = [&](milliseconds ttl) {
    return answer_to<IssuedToken>(follower(), root, IssueToken{"ana", ttl});
  };
  const IssuedToken old = issue(minutes(60));
  const IssuedToken fresh = issue(minutes(120));
  const std::string login = log_in();
  issue(seconds(1));
  pass(seconds(2));

  std::vector<TokenList::Token> listed;
  for (Page page{"", 1}; listed.empty() || !page.cursor.empty();) {
    const auto list = answer_to<TokenList>(follower(), fresh.text, ListTokens{"ana", page});
    REQUIRE(listed.size() + list.tokens.size() <= 3);
    listed.insert(listed.end(), list.tokens.begin(), list.tokens.end());
    page.cursor = list.page.value();
  }
  REQUIRE(listed.size() == 3);
  const auto minutes_left = [&](std::size_t at) {
    return std::chrono::round<minutes>(listed[at].expires - leader().node.wall_time()).count();
  };
  CHECK(std::tuple(listed[0].id, listed[0].is_login, listed[0].is_current, minutes_left(0)) ==
        std::tuple(old.id, false, false, 60));
  CHECK(std::tuple(listed[1].id, listed[1].is_login, listed[1].is_current, minutes_left(1)) ==
        std::tuple(fresh.id, false, true, 120));
  CHECK(std::tuple(listed[2].is_login, minutes_left(2)) == std::tuple(true, 5));
  CHECK(ask(follower(), login, ListTokens{"root"}) == "permission_denied");

  CHECK(ask(follower(), fresh.text, state::RevokeToken{"ana", old.id}) == "ok");
  CHECK(ask(follower(), old.text, kGet) == "invalid_token");
  CHECK(ask(follower(), fresh.text, kGet) == "ok");
  CHECK(ask(follower(), login, kGet) == "ok");
}

TEST_CASE_METHOD(Gates,
                 "watches and waits end with the right, keepalives with the user, and none with the token") {
  const std::string token = log_in();
  const auto connection = showing(follower(), token);
  const KeepAlive renewal{{lease_of(token)}};
  const auto watch = answer_to<OpenedWatch>(follower(), token, WatchKeys{{kGet.range, {}}}).watch;
  REQUIRE(ask(leader(), token, claim("a/l", lease_of(token))) == "ok");
  const auto wait = begin(follower(), connection, claim("a/l", lease_of(token)));
  const auto states = [&] {
    pass(seconds(4));
    const auto ended = watch->take_keys(100).ended;
    return std::string(ended ? name_of(ended->code) : "open") + " " + wait->verdict() + " " +
           begin(follower(), connection, renewal)->verdict();
  };
  REQUIRE(ask(follower(), "", ChangePassword{"ana", "pw", "new"}) == "ok");
  CHECK(begin(follower(), connection, kGet)->verdict() == "invalid_token");
  change({{kAddRole, "other"}});
  CHECK(states() == "open waits ok");
  change({{kRevokeRoles, "ana", {"a"}}});
  CHECK(states() == "permission_denied permission_denied ok");
  change({{kRemoveUser, "ana"}});
  CHECK(states() == "permission_denied permission_denied permission_denied");
}

TEST_CASE_METHOD(Gates, "a wrong password and an unknown user cost a hash each, and the log shows neither") {
  change({{kAddUser, "certified"}});
  for (const LogIn& guess : {LogIn{"ana", "hidden"}, LogIn{"hidden", "pw"}, LogIn{"certified", ""}})
    CHECK(ask(follower(), "", guess) == "wrong_password");
  CHECK(leader().secrets.verified == 3);
  CHECK(leader().told.lines == std::vector<std::string>{"wrong_password ana client 1",
                                                        "wrong_password (unknown) client 1",
                                                        "wrong_password certified client 1"});
  CHECK(tokens() == 0);
}

TEST_CASE_METHOD(Gates, "a login is given again only for the same user and password") {
  const std::string token = log_in("ana", true);
  CHECK(log_in("ana", true) == token);
  CHECK(leader().secrets.verified == 1);
  CHECK(log_in("root", true) != token);
  CHECK(log_in("ana", false) != token);
  CHECK(ask(leader(), "", LogIn{"ana", "guess", true}) == "wrong_password");
  CHECK(log_in("ana", true) == token);
  REQUIRE(ask(leader(), log_in("root"), ChangeAuth{{kSetPassword, "ana"}, "new"}) == "ok");
  CHECK(ask(leader(), "", LogIn{"ana", "pw", true}) == "wrong_password");
  CHECK(ask(leader(), "", LogIn{"ana", "new", true}) == "ok");
}

TEST_CASE_METHOD(Gates, "logins and password changes share one rate limit, which covers remembered logins") {
  log_in("ana", true);
  for (const char* guess : {"1", "2", "3", "4"})
    CHECK(ask(follower(), "", ChangePassword{"ana", guess, "new"}) == "wrong_password");
  CHECK(leader().told.lines.back() == "wrong_password ana client 4");
  const auto login = begin(follower(), showing(follower(), ""), LogIn{"ana", "pw", true});
  CHECK(login->verdict() == "waits");
  pass(milliseconds(100));
  CHECK(login->verdict() == "ok");
}

TEST_CASE_METHOD(Gates, "a user changes their own password in every mode, which revokes their tokens") {
  const std::string token = log_in();
  change({{GENERATE(kEnable, kWarn, kDisable)}});
  CHECK(ask(follower(), "", ChangePassword{"ana", "pw", ""}) == "invalid_argument");
  CHECK(ask(follower(), "", ChangePassword{"ana", "pw", std::string(1025, 'x')}) == "limit_exceeded");
  CHECK(ask(follower(), "", ChangePassword{"nobody", "pw", "new"}) == "wrong_password");
  CHECK(leader().secrets.verified == 2);
  CHECK(ask(follower(), "expired.1", ChangePassword{"ana", "pw", "new"}) == "ok");
  CHECK(ask(follower(), "", ChangePassword{"ana", "pw", "newer"}) == "wrong_password");
  change({{kEnable}});
  CHECK(ask(leader(), token, kGet) == "invalid_token");
  CHECK(ask(leader(), "", LogIn{"ana", "pw"}) == "wrong_password");
  CHECK(ask(leader(), "", LogIn{"ana", "new"}) == "ok");
}

TEST_CASE_METHOD(Gates, "a certificate stands for its user, unless a token is shown") {
  change({{kAddNames, "ana", {"dns:shop"}}});
  const auto verdict = [&](const Caller& certified, const std::string& token = "") {
    return begin(follower(),
                 follower().context.gate.with_token(follower().context.protocols.admit(certified), token),
                 config::Put{"a/k", {}, {}, {}})
        ->verdict();
  };
  CHECK(verdict({"h:1", "ana"}) == "ok");
  CHECK(verdict({"h:1", "eve", {"dns:shop"}}) == "ok");
  CHECK(verdict({"h:1", "eve", {"uri:shop"}}) == "permission_denied");
  CHECK(verdict({"h:1", "root"}, "none.1") == "invalid_token");
}

TEST_CASE_METHOD(Gates, "lists show what the user may read, and no logins") {
  const std::string root = log_in("root");
  const std::string ana = log_in();
  for (const std::string name : {"a/l", "b/l"}) {
    state::RegisterInstance wish{name, {}};
    wish.instance.id = "1";
    wish.instance.address = "10.0.0.1";
    wish.instance.lease = lease_of(root);
    REQUIRE(ask(leader(), root, claim(name, wish.instance.lease)) == "ok");
    REQUIRE(ask(leader(), root, wish) == "ok");
  }
  change({{kGrantRights, "a", {}, {*parse_right("read", "services:a/")}}});
  for (const auto& [token, count] : {std::pair(ana, 1U), std::pair(root, 2U)}) {
    CHECK(answer_to<LockList>(follower(), token, ShowLocks{}).locks.size() == count);
    CHECK(answer_to<ServiceList>(follower(), token, ListServices{}).services.size() == count);
    CHECK(answer_to<LeaseList>(follower(), token, ListLeases{}).leases.size() == count);
    CHECK(answer_to<LeaseIds>(follower(), token, ListLeaseIds{}).leases.size() == count);
    const auto view_for = [this, &token = token](QueryCatalog::Kind kind) {
      return answer_to<CatalogAnswer>(follower(), token, QueryCatalog{kind}).view;
    };
    // Only root may read the service that lists the three members.
    CHECK(view_for(QueryCatalog::Kind::kServiceNames)->service_tags.size() ==
          count + (token == root ? 1 : 0));
    CHECK(view_for(QueryCatalog::Kind::kChecks)->instances.size() == count + (token == root ? 3 : 0));
  }
}

TEST_CASE_METHOD(Gates, "a list of instances has the services that were asked for and may be read") {
  using Names = std::vector<std::string>;
  const std::string ana = log_in();
  const std::string root = log_in("root");
  for (const char* service : {"A/web", "a/web", "b/web"})
    REQUIRE(ask(leader(), root, instance_without_lease(service)) == "ok");
  change({{kGrantRights, "a", {}, {*parse_right("read", "services:a/")}}});
  const auto listed = [this](const std::string& token, const ListInstances& list) {
    Names names;
    for (const auto& [name, instances] : answer_to<ListedInstances>(follower(), token, list).services) {
      CHECK(instances->size() == 1);
      names.push_back(name);
    }
    return names;
  };
  CHECK(listed(root, {}) == Names{"A/web", "a/web", "b/web"});
  CHECK(listed(root, {{"b/web", "none", "a/web", "b/web"}}) == Names{"a/web", "b/web"});
  CHECK(listed(root, {{"a/WEB"}, true}) == Names{"A/web", "a/web"});
  CHECK(listed(ana, {}) == Names{"a/web"});
  CHECK(listed(ana, {{"a/WEB", "b/web"}, true}) == Names{"a/web"});
  CHECK(ask(follower(), ana, ListInstances{{"a/web", "b/web"}}) == "permission_denied");
  CHECK(ask(follower(), "", ListInstances{}) == "not_logged_in");
  CHECK(ask(follower(), ana, state::MarkInstance{"a/web", "1"}) == "permission_denied");
}

TEST_CASE_METHOD(Gates, "a member that lags catches up before a linearizable watch or list of instances") {
  GatedMember& lagging = follower();
  lagging.is_cut_off = true;
  REQUIRE(begin(leader(), nullptr, instance_without_lease("web"))->verdict() == "ok");
  const auto told = [](const Asking& asked) {
    REQUIRE(asked.verdict() == "ok");
    return std::get<OpenedWatch>(*asked.answer).watch->take_instances(9).changes.size();
  };
  CHECK(told(*begin(lagging, nullptr, WatchService{"web"})) == 0);
  CHECK(begin(lagging, nullptr, ListInstances{{}, false, true})->verdict() == "ok");
  begin(lagging, nullptr, WatchService{"web", {}, true});  // its client gives up
  const auto watch = begin(lagging, nullptr, WatchService{"web", {}, true});
  const auto list = begin(lagging, nullptr, ListInstances{});
  CHECK((watch->verdict() == "waits" && list->verdict() == "waits"));
  lagging.is_cut_off = false;
  pass(milliseconds(100));
  CHECK(told(*watch) == 1);
  REQUIRE(list->verdict() == "ok");
  CHECK(std::get<ListedInstances>(*list->answer).services.size() == 1);
  CHECK(lagging.node.held().watches == 1);
}

}  // namespace holdfast::rpc
