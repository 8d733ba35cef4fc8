#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/invariant.h"

/// Bugs that can be switched on, one at a time, to see that the checks find them. None of the checks knows
/// their names; their worlds are drawn like any others.
namespace holdfast::sim {

struct SeededBug {
  std::string_view name;  ///< of its HOLDFAST_SEEDED_BUG hooks
  std::string_view story;
  /// It is killed within so many seeds, counted from `first_seed`, or it counts as alive.
  std::uint64_t most_seeds;
  std::uint64_t first_seed = 1;
};

const std::vector<SeededBug>& seeded_bugs();
/// Null: there is none of that name.
const SeededBug* find_seeded_bug(std::string_view name);

/// Prints an error and returns false if `program` was built without the seeded bugs.
bool require_seeded_bugs(const char* program);

/// Switches one on as long as it lives.
class SeededBugSwitch {
 public:
  explicit SeededBugSwitch(std::string_view name);
  ~SeededBugSwitch();
  SeededBugSwitch(const SeededBugSwitch&) = delete;
  SeededBugSwitch& operator=(const SeededBugSwitch&) = delete;
};

struct Kill {
  std::uint64_t seed = 0;
  Invariant invariant = Invariant::kAssertion;
  std::string what;
};

/// Runs worlds from its first seed on with the seeded bug in them. Returns: the first that breaks a promise
/// which it keeps without the seeded bug. That the code itself notices, by an INVARIANT, is not enough: a
/// mistake in an assertion must not hide one in a promise.
std::optional<Kill> hunt(const SeededBug& seeded_bug);
/// Like hunt(), for a single seed.
std::optional<Kill> try_seed(const SeededBug& seeded_bug, std::uint64_t seed);

}  // namespace holdfast::sim
