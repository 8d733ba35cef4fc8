#include "rpc/auth/warn_list.h"

#include <deque>
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/catch.h"
#include "tests/rpc/gates.h"

namespace holdfast::rpc {
namespace {

TEST_CASE_METHOD(Gates, "a cluster that only warns lets everybody pass, and names them for ten minutes") {
  change({{kWarn}});
  const config::Put put{"b/k", {}, {}, {}};
  for (const std::string& token : {std::string(), std::string(), log_in(), log_in("root")})
    CHECK(ask(leader(), token, put) == "ok");
  CHECK(leader().context.gate.would_refuse() ==
        std::vector<std::string>{
            "ana at client: user ana lacks the permission write key:b/k; root can grant it",
            "client: is not authenticated"});
  CHECK(leader().told.lines.size() == 2);
  pass(seconds(601));
  CHECK(leader().context.gate.would_refuse().empty());
}

using WarnLines = std::vector<std::string>;

TEST_CASE_METHOD(Gates, "warn mode lists a wrong password, and lets its client continue without a login") {
  change({{kWarn}});
  CHECK(ask(follower(), "", LogIn{"ana", "typo"}) == "auth_off");
  CHECK(leader().context.gate.would_refuse() == WarnLines{"ana at client: invalid user name or password"});
  CHECK(ask(follower(), "", ChangePassword{"ana", "typo", "new"}) == "wrong_password");
  CHECK(tokens() == 0);
  change({{kEnable}});
  CHECK(ask(follower(), "", LogIn{"ana", "typo"}) == "wrong_password");
}

TEST_CASE_METHOD(Gates, "warn mode lists a silent watch or observer until it is closed or permitted") {
  change({{kDisable}});
  const WatchKeys watch{{config::KeyRange::one("b/k"), {}}};
  auto anonymous = answer_to<OpenedWatch>(follower(), "", watch).watch;
  const auto connection = showing(leader(), "");
  const auto logs_in_later = begin(leader(), connection, watch);
  follower().context.gate.warn_list().scan();
  change({{kWarn}});
  pass(seconds(601));
  CHECK(follower().told.lines.size() == 1);
  CHECK(follower().context.gate.would_refuse() ==
        WarnLines{"client: is not authenticated, and needs the permission read key:b/k for an open watch"});
  const std::string ana = log_in();
  CHECK(leader().context.gate.would_refuse() == follower().context.gate.would_refuse());
  leader().context.gate.with_token(connection, ana);
  CHECK(leader().context.gate.would_refuse() ==
        WarnLines{"ana at client: lacks the permission read key:b/k for an open watch"});
  anonymous.reset();
  change({{kGrantRights, "a", {}, {*parse_right("read", "key:b/k")}}});
  CHECK(leader().context.gate.would_refuse().empty());
  change({{kDisable}});

  InspectLocks observe{"b/l", true};
  observe.seen = answer_to<LockReport>(follower(), "", observe).digest;
  observe.wait = seconds(2);
  auto observer = begin(follower(), showing(follower(), ""), observe);
  change({{kWarn}});
  CHECK(follower().context.gate.would_refuse() ==
        WarnLines{"client: is not authenticated, and needs the permission read lock:b/l for an open watch"});
  observer.reset();
  CHECK(follower().context.gate.would_refuse().empty());
}

TEST_CASE_METHOD(Gates, "warn mode lists a lease whose client may not write what is attached") {
  const LeaseId of_ana = lease_of(log_in());
  change({{kDisable}});
  const LeaseId anonymous = lease_of("");
  const LeaseId empty = lease_of("");
  for (const std::string lock : {"a/1", "a/2", "b/1"})
    REQUIRE(ask(leader(), "", claim(lock, of_ana)) == "ok");
  const auto waiter = begin(follower(), showing(follower(), ""), claim("a/1", anonymous));
  change({{kWarn}});
  const std::string needs = ": is not authenticated, and needs the permission write lock:a/1 for lease " +
                            hex(anonymous.value(), 16);
  CHECK(leader().context.gate.would_refuse() ==
        WarnLines{"a client at an unknown address" + needs,
                  "ana: lacks the permission write lock:b/1 for lease " + hex(of_ana.value(), 16)});
  change({{kGrantRights, "a", {}, {*parse_right("write", "lock:b/1")}}});
  REQUIRE(ask(follower(), "", KeepAlive{{anonymous, empty}}) == "ok");
  CHECK(leader().context.gate.would_refuse() == WarnLines{"client" + needs});
  REQUIRE(ask(follower(), log_in(), KeepAlive{{anonymous}}) == "ok");
  CHECK(leader().context.gate.would_refuse().empty());
}

TEST_CASE_METHOD(Gates, "warn mode lists a user whose list would be shorter") {
  const std::string ana = log_in();
  const std::string root = log_in("root");
  state::RegisterInstance wish{"b/s", {}};
  wish.instance.id = "1";
  wish.instance.address = "h";
  wish.instance.lease = lease_of(root);
  REQUIRE(ask(leader(), root, wish) == "ok");
  REQUIRE(ask(leader(), root, claim("b/l", wish.instance.lease)) == "ok");
  for (const char* key : {"a/k", "b/k"}) REQUIRE(ask(leader(), root, config::Put{key, {}, {}, {}}) == "ok");
  change({{kWarn}});
  const std::string lease = "lease " + hex(wish.instance.lease.value(), 16);
  const std::vector<std::pair<Request, std::string>> lists = {
      {ListServices{}, "service:b/s"},
      {ListInstances{}, "service:b/s"},
      {ShowLocks{}, "lock:b/l"},
      {InspectLocks{}, "lock:b/l"},
      {ListLeases{}, lease},
      {ListLeaseIds{}, lease},
      {BrowseKeys{}, "key:b/"},
      {SearchKeys{}, "key:b/k"},
      {ListEvents{{.service = "b/s"}}, "service:b/s"},
      {ListEvents{{.prefix = "b/"}}, "key:b/k"},
      {QueryCatalog{QueryCatalog::Kind::kKeys}, "key:b/k"},
      {QueryCatalog{QueryCatalog::Kind::kServiceNames}, "service:b/s"},
      {QueryCatalog{QueryCatalog::Kind::kChecks}, "service:b/s"}};
  for (const auto& [request, hidden] : lists) {
    for (const std::string& token : {root, ana}) REQUIRE(ask(leader(), token, request) == "ok");
    CHECK(leader().context.gate.would_refuse() ==
          WarnLines{"ana at client: may not read " + hidden + ", which the response to " +
                    std::string(Methods::kNames[request.index()]) + " would omit"});
  }
}

TEST_CASE_METHOD(Gates, "warn mode scans many leases in slices, and removes a lease that has expired") {
  change({{kDisable}});
  for (int count = 0; count < 600; ++count)
    REQUIRE(ask(leader(), "", config::Put{"k" + std::to_string(count), {}, lease_of(""), {}}) == "ok");
  change({{kWarn}});
  Gate& gate = leader().context.gate;
  CHECK_THAT(gate.would_refuse().at(0), Catch::Contains("still being checked"));
  pass(milliseconds(100));
  CHECK_THAT(gate.would_refuse().at(0),
             Catch::Contains("write key:k0 for lease") && Catch::Contains("1 of 600"));
  pass(minutes(61));
  CHECK(gate.would_refuse().empty());
}

TEST_CASE_METHOD(Gates, "the warn list says that it is incomplete or cut off") {
  change({{kWarn}});
  Gate& gate = leader().context.gate;
  std::deque<Caller> callers;
  std::deque<OpenRead> reads;
  for (int host = 0; host < 2000; ++host)
    reads.emplace_back(gate.warn_list(), &callers.emplace_back(Caller{std::to_string(host) + ":1"}),
                       Protocol::kCapnp, UserId(), uses_of(kGet));
  CHECK_THAT(gate.would_refuse().back(), Catch::Contains("still being checked"));
  pass(milliseconds(100));
  const std::string cut = "more clients: the list is cut off at 100 entries";
  CHECK(gate.would_refuse().size() == 101);
  CHECK(gate.would_refuse().back() == cut);
  reads.clear();
  CHECK(gate.would_refuse().empty());

  for (const Caller& caller : callers) REQUIRE(gate.check(caller, UserId(), Request(kGet)));
  CHECK(gate.would_refuse().size() == 101);
  CHECK(gate.would_refuse().back() == cut);
  pass(seconds(601));
  CHECK(gate.would_refuse().empty());
}

}  // namespace
}  // namespace holdfast::rpc
