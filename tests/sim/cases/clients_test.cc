#include <string>

#include "tests/catch.h"
#include "tests/sim/world.h"

namespace holdfast::sim {
namespace {

TEST_CASE("the client protocol survives late duplicates, slow links, restores and mixed versions") {
  constexpr std::uint64_t kWorlds = HOLDFAST_SIM_SEEDS / 3;
  Figures figures{};
  for (std::uint64_t seed = kFirstClientSeed; seed < kFirstClientSeed + kWorlds; ++seed) {
    INFO("replay: holdfast-sim --seed " << seed << " --trace");
    const WorldResult result = World(seed, draw_options(seed)).run();
    REQUIRE((result.failure ? result.failure->what : "") == "");
    for (std::size_t i = 0; i < kFigures; ++i) figures[i] += result.figures[i];
  }
  // Each rule must have been exercised. A build with a sanitizer runs too few worlds for that.
  for (std::size_t i = kFirstClientFigure; i < kFirstRuleFigure; ++i) {
    INFO("figure " << name_of(static_cast<Figure>(i)));
    CHECK(figures[i] >= kWorlds / 200 * 5);
  }
  for (const Figure figure : {Figure::kLeaseRevoked, Figure::kLeaseStopped})
    CHECK(figures[static_cast<std::size_t>(figure)] >= kWorlds / 200 * 5);
}

// locker2 reused the lease of its outer hold for the lock that the nested request was waiting for. The
// simulated application then waited for that request, which deadlocked.
TEST_CASE("a later hold under the same lease does not wait for a nested request") {
  constexpr std::uint64_t kSeed = 5000910800590;
  const WorldResult result = World(kSeed, draw_options(kSeed)).run();
  CHECK((result.failure ? result.failure->what : "") == "");
}

}  // namespace
}  // namespace holdfast::sim
