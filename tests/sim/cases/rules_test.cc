#include <string>

#include "tests/catch.h"
#include "tests/sim/world.h"

namespace holdfast::sim {
namespace {

TEST_CASE("no world with rules violates an invariant") {
  constexpr std::uint64_t kWorlds = HOLDFAST_SIM_SEEDS / 6;
  Figures figures{};
  for (std::uint64_t seed = kFirstRuleSeed; seed < kFirstRuleSeed + kWorlds; ++seed) {
    INFO("replay: holdfast-sim --seed " << seed << " --trace");
    const WorldResult result = World(seed, draw_options(seed)).run();
    REQUIRE((result.failure ? result.failure->what : "") == "");
    for (std::size_t i = 0; i < kFigures; ++i) figures[i] += result.figures[i];
  }
  // Each check must have been exercised. A build with a sanitizer runs too few worlds for that.
  constexpr std::uint64_t kLeast = kWorlds / 100 * 2;
  for (std::size_t i = kFirstRuleFigure; i < kFigures; ++i) {
    INFO("figure " << name_of(static_cast<Figure>(i)));
    CHECK(figures[i] >= kLeast);
  }
  CHECK(figures[static_cast<std::size_t>(Figure::kUpgraded)] >= kLeast);
}

}  // namespace
}  // namespace holdfast::sim
