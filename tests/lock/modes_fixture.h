#pragma once

#include <string>
#include <utility>
#include <vector>

#include "tests/catch.h"
#include "tests/lock/lock_fixture.h"

namespace holdfast::lock {

using Leases = std::vector<std::uint64_t>;

/// Claims by the numbers of their leases; the owner of lease 3 is "owner-3".
struct Modes : Locks {
  Modes() { keeps_past = true; }

  Acquire claim(const std::string& lock, std::uint64_t lease, Mode mode = Mode::kExclusive, Terms terms = {},
                std::vector<std::string> also = {}) {
    Acquire made = wish(lock, LeaseId(lease), true, 1);
    made.mode = mode;
    made.terms = std::move(terms);
    made.also = std::move(also);
    return made;
  }
  Token ask(const std::string& lock, std::uint64_t lease, Mode mode = Mode::kExclusive, Terms terms = {},
            std::vector<std::string> also = {}) {
    return acquire(claim(lock, lease, mode, std::move(terms), std::move(also))).value().token;
  }
  Error refusal_of_try(Acquire asked) {
    asked.queue = false;
    const auto acquired = acquire(asked);
    REQUIRE_FALSE(acquired);
    CHECK(changes.empty());
    return acquired.error();
  }
  Leases holders(const std::string& name) const {
    Leases found;
    if (const Lock* const lock = table.find(name)) {
      for (const auto& [token, one] : lock->holders) found.push_back(one.lease.value());
    }
    return found;
  }
  void let_go(const std::string& lock, std::uint64_t lease) {
    REQUIRE(release(lock, Token(table.attached_to(LeaseId(lease))->at(lock).number)));
  }
  void pass(milliseconds time) {
    now += time;
    if (wall > WallTime(0)) wall += time;
    for (const OverdueWaiter& overdue : table.overdue(now, 100, wall))
      table.time_out(overdue, begin(), changes);
  }
  Result<void> unlock(const std::string& lock, bool at_once, Token token = {}) {
    return table.unlock({lock, token, at_once, {"ana", "it hangs"}}, begin(), changes);
  }
};

/// With the rules of feature level 10, and a wall clock.
struct Nesting : Modes {
  Nesting() {
    has_nesting = true;
    wall = WallTime(1'000'000);
  }
};

}  // namespace holdfast::lock
