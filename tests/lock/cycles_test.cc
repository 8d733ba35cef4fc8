#include "lock/cycles.h"

#include <memory>
#include <string>

#include "tests/catch.h"
#include "tests/growth.h"
#include "tests/lock/lock_fixture.h"

namespace holdfast::lock {
namespace {

void queue_inside(Locks& locks, const std::string& lock, std::uint64_t lease, std::uint64_t outer,
                  std::uint64_t attempt = 1) {
  Acquire nested = locks.wish(lock, LeaseId(lease), true, attempt);
  if (outer != 0) nested.terms.around = {LeaseId(outer)};
  REQUIRE(locks.acquire(nested));
}

/// The holders of a, b and c each wait for the next lock.
void make_deadlock(Locks& locks) {
  for (const std::uint64_t lease : {1, 2, 3})
    REQUIRE(locks.queue(std::string(1, "?abc"[lease]), LeaseId(lease)));
  queue_inside(locks, "b", 11, 1);
  REQUIRE(locks.queue("c", LeaseId(2)));
  queue_inside(locks, "a", 13, 3);
}

TEST_CASE("a deadlock is found from each of its locks, and not from a lock that only waits for it") {
  Locks locks;
  make_deadlock(locks);
  REQUIRE(locks.queue("outside", LeaseId(4)));
  REQUIRE(locks.queue("outside", LeaseId(5)));
  queue_inside(locks, "a", 14, 4);
  const std::vector<Cycle> all = find_cycles(locks.table);
  REQUIRE(all.size() == 1);
  CHECK(all.front().size() == 3);
  for (const char* const name : {"a", "b", "c"}) CHECK(find_cycles(locks.table, name) == all);
  CHECK(find_cycles(locks.table, "outside").empty());
  CHECK(find_cycles(locks.table, "unknown").empty());
}

TEST_CASE("a waiter leaves the index of nested waits when it is replaced or cancelled") {
  Locks locks;
  make_deadlock(locks);
  queue_inside(locks, "a", 13, 0, 2);
  CHECK(find_cycles(locks.table, "a").empty());
  locks.cancel("b", LeaseId(11));
  CHECK(locks.table.waits().around.empty());
}

TEST_CASE("finding the deadlocks of one lock does not depend on unrelated locks") {
  const auto find = [](std::size_t others) {
    auto locks = std::make_shared<Locks>();
    make_deadlock(*locks);
    for (std::size_t i = 0; i < 2 * others; ++i)
      static_cast<void>(locks->queue("other-" + std::to_string(i / 2), LeaseId(100 + i)));
    return [locks] {
      std::size_t found = 0;
      for (int i = 0; i < 100; ++i) found += find_cycles(locks->table, "a").size();
      REQUIRE(found == 100);
    };
  };
  CHECK(test::growth(find, 2000) < test::kConstantGrowth);
}

}  // namespace
}  // namespace holdfast::lock
