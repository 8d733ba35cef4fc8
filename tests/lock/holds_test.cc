#include "tests/catch.h"
#include "tests/lock/modes_fixture.h"

/// Owners, downgrade, mixed numbers of permits and the minimum hold time.
namespace holdfast::lock {
namespace {

const Terms kOneMinute{.at_least = std::chrono::minutes(1)};

}  // namespace

TEST_CASE_METHOD(Nesting, "a second owner cannot use a lease's claim") {
  REQUIRE(ask("a", 1));
  REQUIRE_FALSE(ask("a", 2));
  Acquire second = claim("a", GENERATE(1, 2));
  second.attempt = GENERATE(1, 2);
  SECTION("it is rejected") {
    second.owner = "thread-2";
    CHECK(acquire(second).error().code == Errc::kInvalidArgument);
    CHECK(changes.empty());
  }
  SECTION("a retry is accepted") { CHECK(acquire(second)); }
  SECTION("an empty owner is accepted") {
    second.owner.clear();
    CHECK(acquire(second));
  }
  SECTION("below level 10 any owner is accepted") {
    has_nesting = false;
    second.owner = "thread-2";
    CHECK(acquire(second));
  }
}

TEST_CASE_METHOD(Nesting, "a downgrade admits the readers ahead of the first writer") {
  const Token writer = ask("a", 1, Mode::kExclusive, {}, {"b"});
  ask("a", 2, Mode::kShared);
  ask("a", 3);
  ask("a", 4, Mode::kShared);
  ask("b", 5);
  const Downgrade request{"a", LeaseId(1), writer};
  const Token reader = table.downgrade(request, begin(), changes).value();
  CHECK(reader > writer);
  CHECK((holders("a") == Leases{1, 2} && holders("b") == Leases{1}));
  CHECK(table.find_holder("b", reader)->mode == Mode::kShared);
  CHECK(release("a", writer).error().code == Errc::kNotHolder);
  CHECK(table.downgrade(request, begin(), changes).value() == reader);
  CHECK(changes.empty());
  REQUIRE(release("a", reader));
  CHECK(holders("b") == Leases{5});
  CHECK(table.downgrade(request, begin(), changes).error().code == Errc::kNotHolder);
}

TEST_CASE_METHOD(Nesting, "a downgrade needs the current token of an exclusive hold") {
  const Token old = ask("a", 1);
  let_go("a", 1);
  ask("a", 1);
  CHECK(table.downgrade({"a", LeaseId(1), old}, begin(), changes).error().code == Errc::kNotHolder);
  const Token leader = ask("e", 2, Mode::kCandidate);
  CHECK(table.downgrade({"e", LeaseId(2), leader}, begin(), changes).error().code == Errc::kInvalidArgument);
  CHECK(changes.empty());
}

TEST_CASE_METHOD(Nesting, "the smallest number of permits among the claim and the holders applies") {
  REQUIRE(ask("a", 1, Mode::kPermit, {.permits = 2}));
  CHECK(ask("a", 2, Mode::kPermit, {.permits = 4}));
  for (const std::uint64_t lease : {3, 4}) CHECK_FALSE(ask("a", lease, Mode::kPermit, {.permits = 4}));
  let_go("a", 1);
  CHECK(holders("a") == Leases{2, 3, 4});
  CHECK_FALSE(ask("a", 5, Mode::kPermit, {.permits = 3}));
  let_go("a", 2);
  CHECK(holders("a") == Leases{3, 4, 5});
  CHECK(table.find("a")->permits() == 3);
  CHECK(refusal_of_try(claim("a", 6)).code == Errc::kInvalidArgument);
}

TEST_CASE_METHOD(Nesting, "the minimum hold time counts from the grant, and outlasts the claim") {
  ask("a", 1);
  ask("a", 2, Mode::kExclusive, kOneMinute);
  ask("a", 3);
  pass(std::chrono::seconds(30));
  let_go("a", 1);
  pass(std::chrono::seconds(10));
  SECTION("after a release") { let_go("a", 2); }
  SECTION("after a lost lease") { end_lease(LeaseId(2)); }
  SECTION("after a downgrade and a release") {
    REQUIRE(table.downgrade({"a", LeaseId(2), Token(2)}, begin(), changes));
    let_go("a", 2);
  }
  pass(milliseconds(49'999));
  CHECK(holders("a").empty());
  CHECK_THAT(refusal_of_try(claim("a", 4)).message,
             Catch::Contains("owner-2") && Catch::Contains("minimum hold"));
  pass(milliseconds(1));
  CHECK(holders("a") == Leases{3});
  CHECK((!table.next_deadline() && !table.next_wall_deadline()));
}

TEST_CASE_METHOD(Nesting, "what ends a minimum hold time early") {
  ask("a", 1, Mode::kExclusive, kOneMinute);
  ask("a", 2);
  SECTION("a cancel") { cancel("a", LeaseId(1)); }
  SECTION("unlock --now of the holder") { REQUIRE(unlock("a", true)); }
  SECTION("unlock --now after the release") {
    let_go("a", 1);
    CHECK_THAT(unlock("a", false).error().message, Catch::Contains("--now"));
    REQUIRE(unlock("a", true));
  }
  SECTION("the wall clock, if cluster time stood still") {
    let_go("a", 1);
    wall += std::chrono::minutes(1);
    pass(milliseconds(0));
  }
  CHECK(holders("a") == Leases{2});
}

TEST_CASE_METHOD(Nesting, "the wall clock does not end a lock delay, and a release starts none") {
  ask("a", 1, Mode::kExclusive, {.delay = std::chrono::minutes(2), .at_least = std::chrono::minutes(1)});
  ask("a", 2);
  const bool is_lost = GENERATE(false, true);
  is_lost ? static_cast<void>(end_lease(LeaseId(1))) : let_go("a", 1);
  wall += std::chrono::hours(1);
  pass(milliseconds(119'999));
  CHECK(holders("a").empty() == is_lost);
  CHECK_FALSE(table.next_wall_deadline());
  pass(milliseconds(1));
  CHECK(holders("a") == Leases{2});
}

TEST_CASE_METHOD(Nesting, "a past holder has the name of its run from level 10") {
  has_nesting = GENERATE(false, true);
  ask("a", 1, Mode::kExclusive, {.once = "monday"});
  let_go("a", 1);
  CHECK(table.past().of("a").at(0).once == (has_nesting ? "monday" : ""));
}

TEST_CASE("a checkpoint gets the past holders as they were when it began") {
  PastHolders past;
  PastHolders::Table saved;
  std::uint64_t token = 0;
  const auto add = [&](std::size_t count) {
    for (; count > 0; --count, ++token) past.add({token % 3 == 0 ? "a" : "b", Token(token), {}, "owner"});
  };
  for (std::size_t round = 0; round < 50; ++round) {
    add(round * 7 % 60);
    past.freeze();
    const PastHolders::Table expected = past.all();
    for (auto rows = past.take(3); !rows.empty(); rows = past.take(3)) {
      for (const auto& [number, row] : rows)
        REQUIRE((row ? saved.emplace(number, *row).second : saved.erase(number) == 1));
      add(round % 9);
    }
    REQUIRE(saved == expected);
  }
}

}  // namespace holdfast::lock
