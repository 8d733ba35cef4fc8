#include "cli/newest_log.h"

#include <cstdint>
#include <string>
#include <vector>

#include "tests/catch.h"

namespace holdfast::cli {
namespace {

client::EndpointHealth responding(const std::string& name, std::uint64_t term, std::uint64_t index,
                                  const std::string& condition = "no_leader") {
  client::EndpointHealth health;
  health.name = name;
  health.last_term = term;
  health.last_index = index;
  if (!condition.empty()) health.conditions.emplace_back().name = condition;
  return health;
}

std::string survivor(const std::vector<client::EndpointHealth>& endpoints) {
  const client::EndpointHealth* const newest = newest_log(endpoints);
  return newest ? newest->name : "none";
}

TEST_CASE("the newest log has the highest term, and then the highest index") {
  CHECK(survivor({responding("a", 2, 9), responding("b", 3, 5), responding("c", 3, 4)}) == "b");
  CHECK(survivor({responding("a", 2, 9), responding("", 0, 0, "unreachable")}) == "a");
}

TEST_CASE("no log is the newest while a member has a leader") {
  CHECK(survivor({responding("a", 2, 9), responding("b", 2, 5, "")}) == "none");
}

// Forcing a new cluster from the stale member "a" would lose the writes that only "b" has.
TEST_CASE("no log is the newest if a member omits the log position") {
  const std::string condition = GENERATE("", "no_leader");
  CHECK(survivor({responding("a", 2, 9), responding("b", 0, 0, condition)}) == "none");
}

}  // namespace
}  // namespace holdfast::cli
