#include "tests/catch.h"
#include "tests/lock/modes_fixture.h"

namespace holdfast::lock {
namespace {

using namespace std::chrono_literals;

const Terms kTenSeconds{.at_most = 10s};

}  // namespace

TEST_CASE_METHOD(Nesting, "the maximum hold time counts from the grant, and only the lease frees the lock") {
  ask("a", 1);
  ask("a", 2, Mode::kExclusive, kTenSeconds);
  ask("a", 3);
  pass(1min);
  let_go("a", 1);
  wall += 1h;
  pass(9999ms);
  table.time_out({"a", LeaseId(), holder("a").token.value()}, begin(), changes);
  CHECK_FALSE(table.is_evicted(LeaseId(2)));
  pass(1ms);
  REQUIRE(types() == std::vector<ChangeType>{ChangeType::kUnlocked});
  CHECK(changes.front().is_overdue);
  CHECK(holder("a").eviction == Eviction{"the maximum hold time", "10s"});
  CHECK_FALSE(table.next_deadline());
  CHECK(holders("a") == Leases{2});
  end_lease(LeaseId(2));
  CHECK(holders("a") == Leases{3});
}

TEST_CASE_METHOD(Nesting, "every end of a hold removes the deadlines of its maximum hold time") {
  const Token token = ask("a", 1, Mode::kExclusive, kTenSeconds, {"b"});
  REQUIRE(table.next_deadline() == now + 10s);
  SECTION("a release") { let_go("a", 1); }
  SECTION("a cancellation") { cancel("a", LeaseId(1)); }
  SECTION("an expiry") { end_lease(LeaseId(1)); }
  SECTION("an unlock") { REQUIRE(unlock("b", false)); }
  SECTION("an immediate unlock") { REQUIRE(unlock("b", true)); }
  SECTION("the maximum hold time") { pass(10s); }
  CHECK_FALSE(table.next_deadline());
  now += 10s;
  table.time_out({"a", LeaseId(), token.value()}, begin(), changes);
  CHECK(changes.empty());
  end_lease(LeaseId(1));
  CHECK(table.memory_bytes() == 0);
}

TEST_CASE_METHOD(Nesting, "neither a newer attempt nor a downgrade extends the maximum hold time") {
  Acquire request = claim("a", 1, Mode::kExclusive, kTenSeconds);
  const Token token = acquire(request).value().token;
  const ClusterTime end = now + 10s;
  pass(4s);
  ++request.attempt;
  CHECK(acquire(request));
  request.terms.at_most = 20s;
  CHECK_FALSE(acquire(request));
  REQUIRE(table.downgrade({"a", LeaseId(1), token}, begin(), changes));
  CHECK(table.next_deadline() == end);
  pass(6s);
  CHECK(table.is_evicted(LeaseId(1)));
}

TEST_CASE_METHOD(Nesting, "a downgrade at the end of the maximum hold time does not remove the limit") {
  const Token token = ask("a", 1, Mode::kExclusive, kTenSeconds);
  now += 10s;
  REQUIRE(table.downgrade({"a", LeaseId(1), token}, begin(), changes));
  pass(1ms);
  CHECK(table.is_evicted(LeaseId(1)));
}

TEST_CASE_METHOD(Nesting, "a nested reader with a maximum hold time gets its own claim") {
  ask("a", 1, Mode::kShared);
  ask("a", 2, Mode::kShared, {.inside = {LeaseId(1)}, .at_most = 10s});
  pass(10s);
  CHECK(table.is_evicted(LeaseId(2)));
  CHECK_FALSE(table.is_evicted(LeaseId(1)));
}

}  // namespace holdfast::lock
