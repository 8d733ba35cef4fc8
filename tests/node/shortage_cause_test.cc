#include "node/memory/run_census.h"
#include "tests/node/limited_leader.h"

namespace holdfast::node::memory_test {
namespace {

/// Has the users shop and bank.
struct LeaderWithUsers : Leader {
  LeaderWithUsers() {
    for (const char* name : {"root", "shop", "bank"})
      REQUIRE(propose(auth::Change{auth::Change::Action::kAddUser, name, {}, {}, "hash"}));
    REQUIRE(propose(auth::Change{auth::Change::Action::kGrantRoles, "root", {"root"}}));
    REQUIRE(propose(auth::Change{auth::Change::Action::kEnable}));
    shop.user = node.machine().auth().id_of("shop");
    bank.user = node.machine().auth().id_of("bank");
  }
  state::AddToken login(const std::string& user) {
    return {"token " + std::to_string(++names), user, hours(1), "hash"};
  }

  state::Author shop;
  state::Author bank;
};

TEST_CASE_METHOD(LeaderWithUsers,
                 "the account that leaks leases is rejected first, but keeps its write sessions") {
  const Error error = fill_with_leases(hours(1), shop);
  CHECK(error.code == Errc::kDiskFull);
  CHECK_THAT(error.message, Catch::Contains("leases with a TTL above 30s"));
  CHECK(percent_used() == 80);
  CHECK(is_rejected(state::CreateSession{{.node = "host"}, hours(1), "10.0.0.1"}, shop));
  CHECK(propose(state::GrantLease{seconds(30)}, {}, shop));
  CHECK(propose(login("shop"), {}, shop));
  CHECK(propose(state::GrantLease{hours(1)}, {}, bank));

  // A second leak gets half of the remaining memory.
  fill_with_leases(hours(1), bank);
  CHECK(percent_used() == 90);
  CHECK(propose(put_of("key")));
}

TEST_CASE_METHOD(LeaderWithUsers,
                 "keys that fill the memory stop a leak of leases, but not a small account") {
  while (node.memory().use.leases < kQuota * 3 / 100)
    REQUIRE(propose(state::GrantLease{seconds(30)}, {}, bank));
  CHECK_THAT(fill_with_keys().message, Catch::Contains("the largest part is keys"));
  CHECK(propose(state::GrantLease{seconds(30)}, {}, bank));

  CHECK_THAT(fill_with_leases(seconds(30), shop).message, Catch::Contains("account already has"));
  CHECK(percent_used() == 105);
  CHECK(propose(state::GrantLease{seconds(30)}, {}, bank));
  CHECK(propose(acquire("deploy")));
}

TEST_CASE_METHOD(LeaderWithUsers, "the user who leaks logins is rejected first") {
  const Error error = fill([this](const std::string&) { return login("shop"); }, state::Author());
  CHECK_THAT(error.message, Catch::Contains("logins"));
  CHECK(percent_used() == 80);
  CHECK(propose(login("bank"), {}, state::Author()));
  CHECK(propose(state::GrantLease{seconds(30)}, {}, shop));
}

TEST_CASE_METHOD(LeaderWithUsers, "every account gets four write sessions and four logins at full memory") {
  fill_completely();
  for (int i = 0; i < 4; ++i) {
    CHECK(propose(state::GrantLease{seconds(30)}, {}, shop));
    CHECK(propose(login("shop"), {}, state::Author()));
  }
  CHECK(is_rejected(state::GrantLease{seconds(30)}, shop));
  CHECK(is_rejected(login("shop"), state::Author()));
  CHECK(is_rejected(state::GrantLease{hours(1)}, bank));
  CHECK(propose(state::GrantLease{seconds(30)}, {}, bank));
}

TEST_CASE_METHOD(Leader, "without users, the share of an address counts the leases that the leader granted") {
  state::Author leaking;
  leaking.granted.long_lived = 1000;
  for (int i = 0; i < 1000; ++i) REQUIRE(propose(state::GrantLease{hours(1)}, {}, leaking));
  while (!node.memory().warning) REQUIRE(propose(put_of("k" + std::to_string(++names))));
  CHECK(is_rejected(state::GrantLease{hours(1)}, leaking));
  CHECK(propose(state::GrantLease{hours(1)}, {}, state::Author()));
}

TEST_CASE_METHOD(LeaderWithUsers, "a large account keeps getting leases while keys fill the memory") {
  while (percent_used() < 15) REQUIRE(propose(state::GrantLease{hours(1)}, {}, bank));
  wait(seconds(1));
  fill_with_keys();
  wait(seconds(1));
  CHECK_THAT(fill_with_leases(hours(1), bank).message, Catch::Contains("account already has"));
  CHECK(percent_used() == 105);
}

TEST_CASE_METHOD(LeaderWithUsers, "a leak of leases leaves room for keys even if keys are the largest part") {
  while (percent_used() < 60) REQUIRE(propose(put_of(std::to_string(++names))));
  while (percent_used() < 79) REQUIRE(propose(state::GrantLease{hours(1)}, {}, shop));
  wait(seconds(1));
  fill_with_leases(hours(1), shop);
  CHECK(percent_used() == 89);
}

TEST_CASE_METHOD(Leader, "a leak of runs stops only the runs under its prefix") {
  const auto run = [this](const std::string& name) {
    lock::Acquire request = acquire(name);
    request.terms.once = std::to_string(++names);
    const state::Reply reply = propose(request);
    return reply && propose(state::ReleaseLock{name, std::get<state::LockAnswer>(*reply).acquired.token});
  };
  const std::size_t digits = GENERATE(0U, 9U);  // one lock, or a lock for each run
  const auto leak = [&] { return run("cron/shop/job" + std::to_string(names).substr(0, digits)); };
  while (leak()) REQUIRE(percent_used() <= 50);
  wait(seconds(1));
  CHECK_FALSE(leak());
  CHECK(run("cron/bank/job"));
  while (run("cron/bank/job")) REQUIRE(percent_used() < 80);
}

TEST_CASE("the census of runs works in slices, and follows a leak to other locks") {
  lock::Runs::Table runs;
  RunCensus census;
  const auto add_and_scan = [&](const std::string& name) {
    for (int i = 0; i < 6000; ++i) runs[{name, std::to_string(i)}] = {};
    for (int slice = 0; slice < 3; ++slice) census.advance(runs);
  };
  add_and_scan("shop/a");
  CHECK(census.is_in_majority("shop/a"));
  CHECK_FALSE(census.is_in_majority("shop/ab"));
  add_and_scan("shop/b");
  CHECK(census.is_in_majority("shop/ab"));
  CHECK_FALSE(census.is_in_majority("bank/a"));
}

TEST_CASE_METHOD(Leader, "an error does not blame the data of an almost empty state") {
  CHECK_THAT(propose(put_of("huge", 1'600'000)).error().message,
             Catch::EndsWith("more; write less data, or raise --max-memory"));
}

}  // namespace
}  // namespace holdfast::node::memory_test
