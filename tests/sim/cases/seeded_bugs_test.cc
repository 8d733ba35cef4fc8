#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <string>

#include "tests/catch.h"
#include "tests/sim/membership/seeded_bugs.h"
#include "tests/sim/seeded_bugs.h"

namespace holdfast::sim {
namespace {

namespace fs = std::filesystem;

/// The names in every HOLDFAST_SEEDED_BUG of the production sources.
std::set<std::string> hooks() {
  static const std::regex hook("HOLDFAST_SEEDED_BUG\\((\\w+)\\)");
  std::set<std::string> names;
  for (const char* module : {"base", "raft", "lease", "lock", "registry", "config", "auth", "state", "node",
                             "peer", "rpc", "storage", "client/cpp/session"}) {
    for (const auto& entry : fs::recursive_directory_iterator(fs::path(HOLDFAST_SOURCE_DIR) / module)) {
      const fs::path& path = entry.path();
      const bool source = path.extension() == ".cc" || path.extension() == ".h";
      if (!source || path.filename() == "seeded_bug.h") continue;  // where the macro is defined
      std::ifstream file(entry.path());
      std::string text{std::istreambuf_iterator<char>(file), {}};
      for (std::sregex_iterator i(text.begin(), text.end(), hook), end; i != end; ++i) names.insert((*i)[1]);
    }
  }
  return names;
}

TEST_CASE("every seeded bug has its hooks, and every hook its seeded bug") {
  std::set<std::string> listed;
  for (const SeededBug& seeded_bug : seeded_bugs()) listed.insert(std::string(seeded_bug.name));
  for (const SeededBug& seeded_bug : automatic::kSeededBugs) listed.insert(std::string(seeded_bug.name));
  for (const SeededBug& seeded_bug : automatic::kSeededBugsOfCopies)
    listed.insert(std::string(seeded_bug.name));
  CHECK(listed.size() ==
        seeded_bugs().size() + automatic::kSeededBugs.size() + automatic::kSeededBugsOfCopies.size());
  CHECK(listed.size() >= 25);
  CHECK(listed == hooks());
}

#ifdef HOLDFAST_SEEDED_BUGS
std::map<std::string, std::uint64_t> pinned_seeds() {
  std::ifstream file(fs::path(HOLDFAST_SOURCE_DIR) / "tests/sim/pinned_seeds.txt");
  std::map<std::string, std::uint64_t> seeds;
  for (std::string name; file >> name;) file >> seeds[name];
  return seeds;
}

TEST_CASE("every seeded bug is found") {
  const auto pinned = pinned_seeds();
  INFO("tests/sim/pin-seeds updates the pinned seeds");
  CHECK(pinned.size() == seeded_bugs().size());
  for (const SeededBug& seeded_bug : seeded_bugs()) {
    INFO("seeded bug " << seeded_bug.name << ": " << seeded_bug.story);
    const auto seed = pinned.find(std::string(seeded_bug.name));
    REQUIRE(seed != pinned.end());
    if (try_seed(seeded_bug, seed->second)) continue;
    // A change to the simulated code can change what happens in the world of a seed.
    WARN("the pinned seed of " << seeded_bug.name << " is outdated, which makes this test slow");
    CHECK(hunt(seeded_bug).has_value());
  }
}

/// What is compiled into a program.
bool contains(const char* program, const std::string& text) {
  std::ifstream file(program, std::ios::binary);
  REQUIRE(file);
  std::string bytes{std::istreambuf_iterator<char>(file), {}};
  return bytes.find(text) != std::string::npos;
}

TEST_CASE("no hook of a seeded bug is in what ships") {
  // The switch that every hook looks at, by its mangled name: programs keep their symbols in every preset.
  const std::string active = "holdfast10seeded_bug6active";
  CHECK(contains(HOLDFAST_SIM_PROGRAM, active));
  CHECK_FALSE(contains(HOLDFASTD_PROGRAM, active));
  CHECK_FALSE(contains(HOLDFAST_PROGRAM, active));
}
#endif

}  // namespace
}  // namespace holdfast::sim
