#include "lock/nesting.h"

#include <string>
#include <vector>

#include "base/random.h"
#include "lock/cycles.h"
#include "tests/catch.h"
#include "tests/lock/modes_fixture.h"

namespace holdfast::lock {
namespace {

Terms within(std::uint64_t lease) { return {.inside = {LeaseId(lease)}}; }

/// A program that acquires groups of locks in ascending order, each group inside the previous ones.
struct OrderedProgram {
  std::vector<std::vector<std::string>> groups;
  std::vector<LeaseId> leases;  // one for each group that it has requested and not released
  bool is_releasing = false;

  explicit OrderedProgram(Random& random) {
    for (const char* name : {"a", "b", "c", "d", "e", "f"}) {
      if (random.chance(55)) continue;
      if (groups.empty() || random.chance(55)) groups.emplace_back();
      groups.back().emplace_back(name);
    }
  }

  /// Returns: false if the program is waiting or has finished.
  bool step(Nesting& locks, Random& random) {
    if (!leases.empty() && !locks.table.claim_of(groups[leases.size() - 1][0], leases.back())->holds)
      return false;
    is_releasing = is_releasing || leases.size() == groups.size();
    if (is_releasing) {
      if (leases.empty()) return false;
      locks.let_go(groups[leases.size() - 1][0], leases.back().value());
      leases.pop_back();
      return true;
    }
    const std::vector<std::string>& group = groups[leases.size()];
    const std::uint64_t lease = locks.step + 1;
    locks.ask(group[0], lease, random.chance(30) ? Mode::kShared : Mode::kExclusive, {.inside = leases},
              {group.begin() + 1, group.end()});
    leases.emplace_back(lease);
    return true;
  }
};

bool has_conflict(const LockTable& table) {
  return std::ranges::any_of(table.all(), [](const auto& entry) {
    const auto& holders = entry.second.holders;
    return holders.size() > 1 &&
           std::ranges::any_of(holders, [](const auto& one) { return one.second.mode != Mode::kShared; });
  });
}

}  // namespace

TEST_CASE_METHOD(Nesting, "a nested request overtakes a multi-lock claim that waits for its outer lease") {
  REQUIRE(ask("a", 1));
  REQUIRE_FALSE(ask("a", 2, Mode::kExclusive, {}, {"b"}));
  REQUIRE_FALSE(ask("b", 3));
  Acquire nested = claim("b", 4, Mode::kExclusive, within(1));
  nested.queue = GENERATE(false, true);
  CHECK(acquire(nested).value().token);
  let_go("b", 4);
  CHECK(holders("b").empty());
  let_go("a", 1);
  CHECK(holders("b") == Leases{2});
}

TEST_CASE_METHOD(Nesting, "other requests do not overtake") {
  REQUIRE((ask("a", 1) && ask("x", 5)));
  REQUIRE_FALSE(ask("a", 2, Mode::kExclusive, {}, {"b"}));
  CHECK(refusal_of_try(claim("b", 3, Mode::kExclusive, within(5))).code == Errc::kLockHeld);
  CHECK_FALSE(ask("b", 3, Mode::kExclusive, within(5)));
  CHECK_FALSE(ask("b", 4, Mode::kExclusive, {.around = {LeaseId(1)}}));
  CHECK(holders("b").empty());
}

TEST_CASE_METHOD(Nesting, "an overtaker waits for the holder and for the waiters ahead of the claim") {
  REQUIRE((ask("a", 1) && ask("b", 5)));
  REQUIRE_FALSE(ask("b", 6));
  REQUIRE_FALSE(ask("a", 2, Mode::kExclusive, {}, {"b"}));
  REQUIRE_FALSE(ask("b", 3, Mode::kExclusive, within(1)));
  CHECK(find_cycles(table).empty());
  let_go("b", 5);
  CHECK(holders("b") == Leases{6});
  let_go("b", 6);
  CHECK(holders("b") == Leases{3});
}

TEST_CASE_METHOD(Nesting, "a later nested request that closes a cycle lets an earlier one overtake") {
  REQUIRE((ask("a", 1) && ask("b", 2)));
  REQUIRE_FALSE(ask("a", 3, Mode::kExclusive, {}, {"c"}));
  REQUIRE_FALSE(ask("c", 4, Mode::kExclusive, within(2)));
  REQUIRE_FALSE(ask("b", 5, Mode::kExclusive, within(1)));
  CHECK(holders("c") == Leases{4});
}

TEST_CASE_METHOD(Nesting, "opposite orders still deadlock, and the cycle is reported") {
  REQUIRE((ask("a", 1) && ask("b", 2)));
  CHECK_FALSE(ask("b", 3, Mode::kExclusive, within(1)));
  CHECK_FALSE(ask("a", 4, Mode::kExclusive, within(2)));
  CHECK(find_cycles(table).size() == 1);
}

TEST_CASE_METHOD(Nesting, "the last of many readers can overtake the claim that waits for them") {
  constexpr std::uint64_t kReaders = 2 * kMaxSearchedWaiters;
  for (std::uint64_t lease = 1; lease <= kReaders; ++lease) ask("a", lease, Mode::kShared);
  REQUIRE_FALSE(ask("a", kReaders + 1, Mode::kExclusive, {}, {"b"}));
  CHECK(ask("b", kReaders + 2, Mode::kExclusive, within(kReaders)));
}

TEST_CASE("programs that acquire locks in one order always finish") {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Nesting locks;
    std::vector<OrderedProgram> programs;
    while (programs.size() < 8) programs.emplace_back(random);
    for (bool has_moved = true; std::exchange(has_moved, false);) {
      const std::size_t first = random.below(programs.size());
      for (std::size_t i = 0; i < programs.size() && !has_moved; ++i)
        has_moved = programs[(first + i) % programs.size()].step(locks, random);
      if (has_conflict(locks.table)) FAIL("a lock has conflicting holders");
    }
    REQUIRE(locks.table.all().empty());
    REQUIRE((locks.table.waits().inside.empty() && locks.table.waits().joint.empty()));
  }
}

TEST_CASE_METHOD(Nesting, "a nested reader uses the outer hold while a writer waits") {
  const Token token = ask("a", 1, GENERATE(Mode::kShared, Mode::kExclusive), {}, {"b"});
  REQUIRE_FALSE(ask("a", 2));
  CHECK(acquire(claim("a", 3, Mode::kShared, within(1), {"b"})).value() == Acquired{token, 0, LeaseId(1)});
  CHECK((changes.empty() && table.attached_to(LeaseId(3)) == nullptr));
  for (const Acquire& other :
       {claim("a", 3, Mode::kExclusive, within(1)), claim("a", 3, Mode::kShared, within(2)),
        claim("a", 3, Mode::kShared, within(1), {"c"}),
        claim("a", 3, Mode::kShared, {.around = {LeaseId(1)}}),
        claim("a", 3, Mode::kShared, {.once = "monday", .inside = {LeaseId(1)}})}) {
    CHECK(refusal_of_try(other).code == Errc::kLockHeld);
  }
  REQUIRE(unlock("a", false));
  CHECK(refusal_of_try(claim("a", 3, Mode::kShared, within(1))).code == Errc::kLockHeld);
}

}  // namespace holdfast::lock
