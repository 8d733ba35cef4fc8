#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>

#include "tests/sim/program/batch.h"
#include "tests/sim/program/seeded_bug_table.h"
#include "tests/sim/seeded_bugs.h"
#include "tests/sim/world.h"

int main(int argc, char** argv) {
  using namespace holdfast::sim;
  CLI::App app("Runs simulated worlds of Holdfast clusters: docs/internals/simulator.md.", "holdfast-sim");
  Batch batch;
  bool list_seeded_bugs = false;
  bool all_seeded_bugs = false;
  batch.processes = std::max(1U, std::thread::hardware_concurrency());
  auto* seed = app.add_option(
      "--seed", batch.first_seed,
      "the first seed (1); worlds with a catalog start at " + std::to_string(kFirstCatalogSeed) +
          ", drills at " + std::to_string(kFirstDrillSeed) + ", worlds of the client protocol at " +
          std::to_string(kFirstClientSeed) + ", and worlds with rules at " + std::to_string(kFirstRuleSeed));
  auto* seeds = app.add_option("--seeds", batch.seeds, "how many (1; with --minutes: as many as fit)")
                    ->check(CLI::PositiveNumber);
  auto* minutes = app.add_option("--minutes", batch.minutes, "stop after so long; fractions too")
                      ->check(CLI::PositiveNumber);
  app.add_option("--processes", batch.processes, "that run worlds at the same time")
      ->check(CLI::Range(1, 64));
  app.add_flag("--trace", batch.trace, "print every event");
  app.add_flag("--trace-hash", batch.trace_hash, "print a digest of all that happened, a seed a line");
  app.add_flag("--sqlite", batch.sqlite, "on the real store in every world; else a tenth of the seeds are");
  app.add_option("--seeded-bug", batch.seeded_bug, "with this bug in it: see --list-seeded-bugs")
      ->check([](const std::string& name) {
        return find_seeded_bug(name) ? std::string()
                                     : "there is no seeded bug '" + name + "': see --list-seeded-bugs";
      });
  app.add_flag("--list-seeded-bugs", list_seeded_bugs, "print their names");
  app.add_flag("--seeded-bugs", all_seeded_bugs, "run them all, and see that each is found")->excludes(seed);
  CLI11_PARSE(app, argc, argv);

  if (list_seeded_bugs) {
    for (const SeededBug& seeded_bug : seeded_bugs())
      std::printf("%s\n", std::string(seeded_bug.name).c_str());
    return 0;
  }
  if ((all_seeded_bugs || !batch.seeded_bug.empty()) && !require_seeded_bugs("holdfast-sim")) return 2;
  if (all_seeded_bugs) return run_seeded_bugs(batch.processes) ? 0 : 1;
  if (seed->count() == 0 && !batch.seeded_bug.empty())
    batch.first_seed = find_seeded_bug(batch.seeded_bug)->first_seed;
  if (minutes->count() > 0 && seeds->count() == 0) batch.seeds = UINT64_MAX - batch.first_seed;
  return run_batch(batch) ? 0 : 1;
}
