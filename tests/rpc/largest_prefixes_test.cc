#include "rpc/reads/largest_prefixes.h"

#include <map>
#include <string>
#include <vector>

#include "tests/catch.h"

namespace holdfast::rpc {
namespace {

using Lines = std::vector<std::string>;

Lines largest_of(const std::multimap<std::string, std::uint64_t>& sizes, std::size_t limit,
                 std::size_t common = 0) {
  LargestPrefixes prefixes(limit, common);
  for (const auto& [name, bytes] : sizes) prefixes.add(name, 1, bytes);
  Lines lines;
  for (const UsageGroup& group : std::move(prefixes).finish().largest) {
    lines.push_back(group.name + (group.is_prefix ? "* " : " ") + std::to_string(group.count) + " " +
                    std::to_string(group.bytes));
  }
  return lines;
}

TEST_CASE("the largest prefixes and names come first, without prefixes that add nothing") {
  const std::multimap<std::string, std::uint64_t> sizes = {{"app/color", 1},       {"app/logs/day/1", 40},
                                                           {"app/logs/day/2", 50}, {"job-1", 7},
                                                           {"job-2", 8},           {"plain", 60}};
  CHECK(largest_of(sizes, 5) == Lines{"app/* 3 91", "app/logs/day/* 2 90", "plain 1 60",
                                      "app/logs/day/2 1 50", "app/logs/day/1 1 40"});
  CHECK(largest_of(sizes, 6).back() == "job-* 2 15");
}

TEST_CASE("a repeated name is one group, also next to a prefix of the same text") {
  CHECK(largest_of({{"web", 1}, {"web", 2}, {"web/", 4}, {"web/", 8}, {"web/a", 16}}, 9) ==
        Lines{"web/* 3 28", "web/a 1 16", "web/ 2 12", "web 2 3"});
}

TEST_CASE("prefixes start after the common prefix") {
  CHECK(largest_of({{"a/b/1", 1}, {"a/b/2", 2}, {"a/c", 4}}, 2, 2) == Lines{"a/c 1 4", "a/b/* 2 3"});
}

TEST_CASE("long names are shortened to a prefix") {
  const std::string stem(1000, 'x');
  CHECK(largest_of({{stem + "1", 1}, {stem + "2", 2}}, 9) == Lines{stem.substr(0, 256) + "* 2 3"});
}

}  // namespace
}  // namespace holdfast::rpc
