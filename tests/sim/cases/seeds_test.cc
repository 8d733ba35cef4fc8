#include <algorithm>
#include <string>

#include "tests/catch.h"
#include "tests/sim/world.h"

namespace holdfast::sim {
namespace {

WorldResult run(std::uint64_t seed) { return World(seed, draw_options(seed)).run(); }

/// More of them: holdfast-sim --seeds.
constexpr std::uint64_t kSeeds = HOLDFAST_SIM_SEEDS;

TEST_CASE("no seed breaks a promise") {
  Index committed;
  Figures figures{};
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    INFO("replay: holdfast-sim --seed " << seed << " --trace");
    WorldResult result = run(seed);
    REQUIRE((result.failure ? result.failure->what : "") == "");
    committed = committed + result.committed.value();
    for (std::size_t i = 0; i < kFigures; ++i) figures[i] += result.figures[i];
  }
  // A world in which nothing happens keeps every promise.
  CHECK(committed.value() > 20 * kSeeds);
  // Nor does one break any that nobody ever joins, leaves, or lags behind in. (Sanitizers leave time for too
  // few.)
  for (std::size_t i = 0; i < kFirstCatalogFigure; ++i) {
    const auto figure = static_cast<Figure>(i);
    INFO("figure " << name_of(figure));
    if (figure == Figure::kLoneCopy || figure == Figure::kRunRepeated) continue;  // see the next test
    // Most services have used an address before its instance is lost.
    const std::uint64_t least = figure == Figure::kLastKnownTaken ? 1 : 10;
    CHECK(figures[i] >= kSeeds / 600 * least);
  }
}

/// Runs only the suitable worlds, until the figure occurs in one of them.
template <typename Predicate>
bool occurs(Figure figure, Predicate is_suitable) {
  for (std::uint64_t seed = kSeeds + 1; seed <= 10'000; ++seed) {
    if (!is_suitable(draw_options(seed))) continue;
    INFO("replay: holdfast-sim --seed " << seed << " --trace");
    const WorldResult result = run(seed);
    REQUIRE((result.failure ? result.failure->what : "") == "");
    if (result.figures[static_cast<std::size_t>(figure)] > 0) return true;
  }
  return false;
}

TEST_CASE("the rarest situations occur, and break no promise") {
  // A lone copy needs a cluster that grew from one member.
  CHECK(occurs(Figure::kLoneCopy, [](const WorldOptions& options) {
    return options.voters == 1 && options.churn.spares > 1 && options.faults.older_copy > 0;
  }));
  // Only worlds with a cleanup have runs that expire, and the cleanup forgets most of them earlier.
  CHECK(occurs(Figure::kRunRepeated, [](const WorldOptions& options) {
    return options.has_cleanup && std::ranges::count(options.lockers_with_modes, Locker::Kind::kRuns) > 1;
  }));
}

TEST_CASE("a slow disk, a wrong clock or a damaged checkpoint stays the problem of its member") {
  for (std::uint64_t seed = kFirstDrillSeed; seed < kFirstDrillSeed + kSeeds / 10; ++seed) {
    INFO("replay: holdfast-sim --seed " << seed << " --trace");
    const WorldResult result = run(seed);
    CHECK((result.failure ? result.failure->what : "") == "");
  }
}

// Seed 8: the leader compacted its log beyond a snapshot that was being sent. The follower installed the
// snapshot and needed a newer one, but the leader waited ten minutes for the first transfer to end.
TEST_CASE("no promise is broken when checkpoints delay writes and the memory quota rejects them") {
  for (std::uint64_t seed = 1; seed <= kSeeds / 15; ++seed) {
    INFO("seed " << seed);
    WorldOptions options = draw_options(seed);
    options.node.bounds.checkpoint_backlog_bytes = options.large_values ? 2'000'000 : 8000;
    if (seed % 2 == 0) {
      options.node.bounds.memory = {1 << 20, 40'000};
      options.node.history = {milliseconds(0), 0};  // the checker allows no early compaction
    }
    const WorldResult result = World(seed, options).run();
    CHECK((result.failure ? result.failure->what : "") == "");
  }
}

TEST_CASE(
    "no promise is broken when last known instances have a maximum age, and silent instances are unlisted") {
  for (std::uint64_t seed = 1; seed <= kSeeds / 15; ++seed) {
    INFO("seed " << seed);
    WorldOptions options = draw_options(seed);
    options.node.last_known_age = milliseconds(300);
    options.node.unreachable_after = milliseconds(100);
    const WorldResult result = World(seed, options).run();
    CHECK((result.failure ? result.failure->what : "") == "");
  }
}

/// 8518: the only voter had been brought up to date, and a member that had missed it said that it had not.
/// The others: a change of voters needed one whose data was an older copy.
TEST_CASE("a cluster that needs a member with an older copy does not stand still") {
  for (std::uint64_t seed : {8518, 771026785, 771039767, 770001001}) {
    INFO("replay: holdfast-sim --seed " << seed << " --trace");
    const WorldResult result = run(seed);
    CHECK((result.failure ? result.failure->what : "") == "");
  }
}

// n1 had recovered from an older copy, but its full disk had not stored the entry that says so. The world
// rolled back n2 as well and restarted n1. With two of three voters marked, the operator had to accept both
// older copies, which lost a write.
TEST_CASE("a second member is rolled back only after the first has durably recovered") {
  const WorldResult result = run(530008369);
  CHECK((result.failure ? result.failure->what : "") == "");
}

// n3 could not write its damaged checkpoint, and became the only voter after the faults had ended. Only an
// operator can help such a member, and the world's operator had already finished.
TEST_CASE("a member with an unwritable checkpoint is recovered if it becomes the only voter later") {
  const WorldResult result = run(20270104899);
  CHECK((result.failure ? result.failure->what : "") == "");
}

// Every member gave up its reserve for a cleanup, and restored the reserve before the cleanup retried. Each
// time, the leader transferred leadership to a member with more space, which restarted the TTL of every
// lease.
TEST_CASE("leases expire while the cleanups of all members wait for space") {
  const WorldResult result = run(7000870502876);
  CHECK((result.failure ? result.failure->what : "") == "");
}

// The write-ahead logs of n2 and n3 took all free space and the reserve, so no WAL checkpoint could succeed.
TEST_CASE("leases expire on a low disk whose log has not had a WAL checkpoint yet") {
  const WorldResult result = run(7000870508084);
  CHECK((result.failure ? result.failure->what : "") == "");
}

// The leader copied its checkpoint for n5, which had fallen behind a short log, while n3 had no room.
TEST_CASE("a follower receives a snapshot while another follower has no room for one") {
  const WorldResult result = run(3000910800283);
  CHECK((result.failure ? result.failure->what : "") == "");
}

WorldResult run_on_sqlite(std::uint64_t seed) {
  WorldOptions options = draw_options(seed);
  options.disk.sqlite = true;
  return World(seed, options).run();
}

// n2 was stopping, and its last checkpoint did not fit. It was elected meanwhile, and expired no lease.
TEST_CASE("a member exits even if its last checkpoint never finishes") {
  const WorldResult result = run_on_sqlite(910800026);
  CHECK((result.failure ? result.failure->what : "") == "");
}

// The leader did not know the size of its checkpoint, so it ignored the follower's reports of its room.
TEST_CASE("a snapshot is sent soon after the follower has room for it") {
  const WorldResult result = run_on_sqlite(910800356);
  CHECK((result.failure ? result.failure->what : "") == "");
}

/// The first failure among some seeds whose worlds have that bug in their disks or clients.
template <typename Break>
Failure first_failure(std::uint64_t seeds, Break break_it) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    WorldOptions options = draw_options(seed);
    break_it(options);
    if (auto failure = World(seed, options).run().failure) return *failure;
  }
  return {};
}

TEST_CASE("a disk that acknowledges before it is durable is found") {
  Failure failure = first_failure(10, [](WorldOptions& options) { options.disk.lies = true; });
  CHECK(name_of(failure.invariant) == name_of(Invariant::kDurability));
}

TEST_CASE("a client that repeats a command under a new number is found") {
  Failure failure = first_failure(30, [](WorldOptions& options) { options.careless_clients = true; });
  // What runs twice shows as such, or as a refusal of what took effect: whichever a client hears first.
  INFO(failure.what);
  CHECK((failure.invariant == Invariant::kExactlyOnce || failure.invariant == Invariant::kHonestOutcome));
}

TEST_CASE("a world on the real store keeps every promise, and the same seed gives the same trace") {
  for (std::uint64_t seed : {7, 13, 16}) {
    WorldOptions options = draw_options(seed);
    options.disk.sqlite = true;
    WorldResult once = World(seed, options).run();
    WorldResult again = World(seed, options).run();
    CHECK((once.failure ? once.failure->what : "") == "");
    CHECK(once.trace_digest == again.trace_digest);
    CHECK(once.events == again.events);
  }
}

TEST_CASE("the same seed gives the same trace") {
  for (std::uint64_t seed : {3, 4}) {
    WorldResult once = run(seed);
    WorldResult again = run(seed);
    CHECK(once.trace_digest == again.trace_digest);
    CHECK(once.events == again.events);
    CHECK(once.committed == again.committed);
  }
  CHECK(run(3).trace_digest != run(4).trace_digest);
}

}  // namespace
}  // namespace holdfast::sim
