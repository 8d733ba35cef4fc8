#include "lock/claim_memory.h"
#include "tests/catch.h"
#include "tests/lock/modes_fixture.h"

namespace holdfast::lock {
namespace {

using namespace std::chrono_literals;

/// Lease 1 holds the lock "job", so that requests for the run "monday" have to wait.
struct BusyJob : Nesting {
  BusyJob() { ask("job", 1); }

  Result<void> start(Token token, const std::string& name = "job") {
    return table.start_run({name, token}, begin(), changes);
  }
  Token token_of(std::uint64_t lease) const { return Token(table.claim_of("job", LeaseId(lease))->number); }
  bool is_recorded() const { return table.runs().find("job", "monday", now) != nullptr; }

  Terms deferred{.once = "monday", .defers_run = true};
};

}  // namespace

TEST_CASE_METHOD(BusyJob, "an immediate grant records a deferred run") {
  let_go("job", 1);
  const Token token = ask("job", 2, Mode::kExclusive, deferred);
  CHECK(is_recorded());
  CHECK(ask("job", 2, Mode::kExclusive, deferred) == token);
  CHECK(start(token));
}

TEST_CASE_METHOD(BusyJob,
                 "a holder that had to wait records its run once, which dismisses the other waiters") {
  deferred.keep = 5s;
  for (const std::uint64_t lease : {2, 3}) ask("job", lease, Mode::kExclusive, deferred);
  let_go("job", 1);
  CHECK_FALSE(is_recorded());
  pass(1s);
  const Run expected{"owner-2", now, 5s};
  REQUIRE(start(token_of(2)));
  CHECK(types() == std::vector<ChangeType>{ChangeType::kAlreadyRun});
  pass(1s);
  CHECK(start(token_of(2)));
  REQUIRE(is_recorded());
  CHECK(*table.runs().find("job", "monday", now) == expected);
  CHECK(table.memory_bytes() == kLockMemoryBytes + memory_bytes("job", holder("job")));
}

TEST_CASE_METHOD(BusyJob, "a holder that never starts its run leaves neither a record nor a minimum hold") {
  deferred.at_least = 1min;
  for (const std::uint64_t lease : {2, 3}) ask("job", lease, Mode::kExclusive, deferred);
  let_go("job", 1);
  const Token first = token_of(2);
  SECTION("its lease expires") { end_lease(LeaseId(2)); }
  SECTION("it cancels") { cancel("job", LeaseId(2)); }
  SECTION("it releases") { let_go("job", 2); }
  REQUIRE(holders("job") == Leases{3});
  CHECK(start(first).error().code == Errc::kNotHolder);
  CHECK(start(token_of(3)));
}

TEST_CASE_METHOD(BusyJob, "a started run keeps its minimum hold time on all its locks") {
  deferred.at_least = 1min;
  ask("job", 2, Mode::kExclusive, deferred, {"db"});
  let_go("job", 1);
  CHECK(start(token_of(2), "db").error().code == Errc::kInvalidArgument);
  REQUIRE(start(token_of(2)));
  CHECK(table.runs().all().size() == 1);
  let_go("job", 2);
  CHECK_FALSE(ask("job", 3));
  CHECK_FALSE(ask("db", 4));
}

TEST_CASE_METHOD(BusyJob, "only one of the holders of a shared lock starts a run") {
  ask("job", 2, Mode::kShared, deferred);
  deferred.defers_run = GENERATE(true, false);  // false: an older client, whose grant records the run
  ask("job", 3, Mode::kShared, deferred);
  let_go("job", 1);
  REQUIRE(holders("job") == Leases{2, 3});
  if (deferred.defers_run) REQUIRE(start(token_of(3)));
  const Result<void> second = start(token_of(2));
  REQUIRE_FALSE(second);
  CHECK(second.error().code == Errc::kLockHeld);
  CHECK_THAT(second.error().message, Catch::Contains("owner-3"));
}

TEST_CASE_METHOD(BusyJob, "a holder that is losing its lock cannot start a run") {
  ask("job", 2, Mode::kExclusive, deferred);
  let_go("job", 1);
  SECTION("its lease is ending") { dead.insert(LeaseId(2)); }
  SECTION("it is unlocked") { REQUIRE(unlock("job", false)); }
  CHECK(start(token_of(2)).error().code == Errc::kNotHolder);
  CHECK_FALSE(is_recorded());
}

TEST_CASE_METHOD(BusyJob, "a request that would not start the run cannot take over a deferred claim") {
  ask("job", 2, Mode::kExclusive, deferred);
  const bool is_granted = GENERATE(false, true);
  if (is_granted) let_go("job", 1);
  CHECK_FALSE(acquire(claim("job", 2, Mode::kExclusive, {.once = "monday"})));
  CHECK(acquire(claim("job", 2, Mode::kExclusive, deferred)));
}

}  // namespace holdfast::lock
