#include <CLI/CLI.hpp>
#include <cinttypes>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/membership/copy_world.h"
#include "tests/sim/membership/membership_world.h"
#include "tests/sim/membership/seeded_bugs.h"

namespace holdfast::sim::automatic {
namespace {

struct Arguments {
  std::uint64_t first_seed = 1;
  std::uint64_t seeds = 1;
  bool trace = false;
  bool coverage = false;
  bool copies = false;
  std::string seeded_bug;
};

using World = Outcome (*)(std::uint64_t seed, bool trace);
/// The least number of each event in 100 worlds.
using Coverage = std::vector<std::pair<const char*, std::uint64_t>>;

Coverage coverage_of_copies() {
  return {
      {"acknowledged writes", 4000},
      {"converged worlds", 100},
      {"copies that connected first", 5},
      {"forced copies", 2},
      {"late handshakes", 50},
      {"moved clusters", 5},
      {"moved members", 5},
      {"power failures", 100},
      {"proven copies", 20},
      {"refusals for the pattern", 10},
      {"restored copies", 2},
      {"returns to the old machine", 2},
      {"rivalries", 5},
      {"rollbacks", 5},
  };
}

Coverage coverage_of_membership() {
  return {
      {"abandoned bootstraps", 10},
      {"acknowledged writes", 4000},
      {"admissions", 130},
      {"converged worlds", 80},
      {"foreign inquiries", 70},
      {"foreign volumes", 50},
      {"growths", 40},
      {"old volumes set aside", 20},
      {"partitions", 200},
      {"promotions", 100},
      {"removals", 80},
      {"replacements", 25},
      {"responses from another cluster", 3000},
      {"responses from the wrong pod", 800},
      {"returned volumes", 60},
      {"wipes during bootstrap", 50},
      {"wipes during growth", 12},
      {"wipes of a former single member", 2},
  };
}

/// A world in which nothing happens satisfies every invariant.
bool has_coverage(Counts& counts, std::uint64_t seeds, const Coverage& least_per_100_worlds) {
  bool is_enough = true;
  for (const auto& [event, least] : least_per_100_worlds) {
    if (counts[event] * 100 >= least * seeds) continue;
    std::printf("too few %s: expected %" PRIu64 " in 100 worlds\n", event, least);
    is_enough = false;
  }
  return is_enough;
}

bool run_seeds(const Arguments& arguments) {
  std::optional<SeededBugSwitch> bug;
  if (!arguments.seeded_bug.empty()) bug.emplace(arguments.seeded_bug);
  const std::string options =
      std::string(arguments.copies ? " --copies" : "") + (bug ? " --seeded-bug " + arguments.seeded_bug : "");
  const World world = arguments.copies ? run_copy_world : run_world;
  Counts counts;
  std::uint64_t failed = 0;
  for (std::uint64_t seed = arguments.first_seed; seed - arguments.first_seed < arguments.seeds; ++seed) {
    const Outcome outcome = world(seed, arguments.trace);
    for (const auto& [event, count] : outcome.counts) counts[event] += count;
    if (seed == arguments.first_seed && world(seed, false).trace_digest != outcome.trace_digest) {
      std::printf("seed %" PRIu64 " FAILED: a second run has a different trace\n", seed);
      return false;
    }
    if (!outcome.failure) continue;
    ++failed;
    std::printf("seed %" PRIu64 " FAILED: %s: %s\n  replay: holdfast-sim-membership%s --seed %" PRIu64
                " --trace%s\n",
                seed, std::string(name_of(outcome.failure->invariant)).c_str(), outcome.failure->what.c_str(),
                bug ? "-seeded" : "", seed, options.c_str());
    std::fflush(stdout);
  }
  for (const auto& [event, count] : counts) std::printf("%10" PRIu64 " %s\n", count, event.c_str());
  const bool is_covered =
      !arguments.coverage || has_coverage(counts, arguments.seeds,
                                          arguments.copies ? coverage_of_copies() : coverage_of_membership());
  std::printf("seeds=%" PRIu64 " failed=%" PRIu64 "\n", arguments.seeds, failed);
  return failed == 0 && is_covered;
}

/// Like sim::hunt(), in the worlds of this program.
bool find_bug(const SeededBug& bug, World world) {
  const std::string name(bug.name);
  for (std::uint64_t seed = bug.first_seed; seed < bug.first_seed + bug.most_seeds; ++seed) {
    const std::optional<Failure> failure = [&] {
      const SeededBugSwitch enabled(bug.name);
      return world(seed, false).failure;
    }();
    if (!failure || failure->invariant == Invariant::kAssertion || world(seed, false).failure) continue;
    std::printf("%s: found by seed %" PRIu64 " %s\n", name.c_str(), seed, failure->what.c_str());
    return true;
  }
  std::printf("%s: NOT FOUND in %" PRIu64 " seeds\n", name.c_str(), bug.most_seeds);
  return false;
}

}  // namespace
}  // namespace holdfast::sim::automatic

int main(int argc, char** argv) {
  using namespace holdfast::sim::automatic;
  CLI::App app("Simulates clusters with automatic membership: docs/internals/simulator.md.",
               "holdfast-sim-membership");
  Arguments arguments;
  bool finds_bugs = false;
  std::vector<std::string> bug_names;
  for (const auto& bug : kSeededBugs) bug_names.emplace_back(bug.name);
  for (const auto& bug : kSeededBugsOfCopies) bug_names.emplace_back(bug.name);
  app.add_flag("--copies", arguments.copies, "Run the worlds in which members and clusters are copied");
  app.add_option("--seed", arguments.first_seed, "The first seed (default: 1)");
  app.add_option("--seeds", arguments.seeds, "The number of seeds (default: 1)")->check(CLI::PositiveNumber);
  app.add_flag("--trace", arguments.trace, "Print every event");
  app.add_flag("--coverage", arguments.coverage,
               "Fail if the worlds contain too few of the important events");
  app.add_option("--seeded-bug", arguments.seeded_bug, "Enable this seeded bug")
      ->check(CLI::IsMember(bug_names));
  app.add_flag("--seeded-bugs", finds_bugs, "Check that every seeded bug is found");
  CLI11_PARSE(app, argc, argv);

  const bool needs_bugs = finds_bugs || !arguments.seeded_bug.empty();
  if (needs_bugs && !holdfast::sim::require_seeded_bugs("holdfast-sim-membership")) return 2;
  if (!finds_bugs) return run_seeds(arguments) ? 0 : 1;
  bool has_found_all = true;
  for (const auto& bug : kSeededBugs) has_found_all = find_bug(bug, run_world) && has_found_all;
  for (const auto& bug : kSeededBugsOfCopies) has_found_all = find_bug(bug, run_copy_world) && has_found_all;
  return has_found_all ? 0 : 1;
}
