#include "tests/sim/program/seeded_bug_table.h"

#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <string>

#include "tests/sim/program/workers.h"
#include "tests/sim/seeded_bugs.h"

namespace holdfast::sim {

namespace {

/// "12 watches" of a kill at seed 12; empty: it lives.
std::string describe(const std::optional<Kill>& kill) {
  if (!kill) return "";
  return std::to_string(kill->seed) + " " + std::string(name_of(kill->invariant));
}

}  // namespace

bool run_seeded_bugs(unsigned processes) {
  const auto begin = std::chrono::steady_clock::now();
  std::printf("%-44s %6s  %-24s %s\n", "seeded bug", "seeds", "killed by", "seed");
  std::size_t killed = 0;
  auto name = [](std::uint64_t job) { return std::string(seeded_bugs()[job].name); };

  Jobs jobs;
  jobs.count = seeded_bugs().size();
  jobs.processes = processes;
  jobs.work = [](std::uint64_t job) { return describe(hunt(seeded_bugs()[job])); };
  jobs.time_is_over = [] { return false; };
  jobs.done = [&](std::uint64_t job, const std::string& told) {
    if (told.empty()) {
      std::printf("%-44s %6" PRIu64 "  ALIVE\n", name(job).c_str(), seeded_bugs()[job].most_seeds);
    } else {
      std::size_t space = told.find(' ');
      std::string seed = told.substr(0, space);
      const std::uint64_t seeds = std::stoull(seed) - seeded_bugs()[job].first_seed + 1;
      std::printf("%-44s %6" PRIu64 "  %-24s %s\n", name(job).c_str(), seeds, told.c_str() + space + 1,
                  seed.c_str());
      ++killed;
    }
    std::fflush(stdout);
  };
  jobs.died = [&](std::uint64_t job, int signal) {
    std::printf("%-44s its process ended by signal %d\n", name(job).c_str(), signal);
  };
  jobs.run();
  double seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
  std::printf("seeded bugs=%zu killed=%zu seconds=%.1f\n", seeded_bugs().size(), killed, seconds);
  return killed == seeded_bugs().size();
}

}  // namespace holdfast::sim
