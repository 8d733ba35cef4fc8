#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"
#include "tests/state/rows_of_checkpoint.h"

/// How far back the configuration can be read.
namespace holdfast::state {
namespace {

constexpr std::size_t kMiB = 1 << 20;

/// All that was changed is in a checkpoint, and memory has let go of it.
void write_checkpoint(Machine& machine) {
  rows_of_checkpoint(machine);
  while (!machine.take_history(1).empty()) {
  }
  machine.checkpoint_durable(0);
  while (machine.trim_history()) {
  }
}

}  // namespace

TEST_CASE("the past can be read from the revision on at which all members keep what is replaced") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kFirstRelease});
  cluster.put("a", "1");
  const Revision before = revision_of(cluster.put("a", "2"));
  CHECK(cluster.machine.is_readable(before));
  CHECK_FALSE(cluster.machine.is_readable(before.previous()));
  cluster.apply(RaiseFeatureLevel{kSupportedLevel});
  cluster.put("a", "3");
  CHECK(cluster.machine.first_readable() == before);
  cluster.apply(CompactHistory{before.next()});
  CHECK(cluster.machine.first_readable() == before.next());
}

TEST_CASE("a removal of very large values keeps none of them, and the past begins with it") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{kSupportedLevel});
  const std::string value(11 * kMiB, 'v');
  for (int i = 0; i < 12; ++i) cluster.put("few/" + std::to_string(i), value);
  for (int i = 0; i < 24; ++i) cluster.put("many/" + std::to_string(i), value);
  const Applied few = cluster.apply(config::Delete{config::KeyRange::prefix("few/"), {}});
  CHECK(few.events.keys.at(0).before);
  const Revision first = cluster.machine.first_readable();
  const Applied many = cluster.apply(config::Delete{config::KeyRange::prefix("many/"), {}});
  REQUIRE(many.events.size() == 24);
  CHECK_FALSE(many.events.keys.at(0).before);
  CHECK(first < cluster.machine.revision());
  CHECK(cluster.machine.first_readable() == cluster.machine.revision());
}

TEST_CASE("a cluster that keeps all its history can be read back through the newest GiB of it") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kFirstRelease});
  cluster.apply(RaiseFeatureLevel{kSupportedLevel});
  REQUIRE_FALSE(cluster.machine.is_history_limited());
  const Revision first = cluster.machine.first_readable();
  const std::string value(8 * kMiB, 'v');
  const auto put_some = [&](int puts) {
    for (int i = 0; i < puts; ++i) cluster.put("a", value);
    write_checkpoint(cluster.machine);
  };
  put_some(30);
  put_some(30);
  CHECK(cluster.machine.first_readable() == first);
  put_some(30);
  // Each put has 16 MiB: what it stores, and what it replaces.
  const std::uint64_t readable =
      cluster.machine.revision().value() - cluster.machine.first_readable().value();
  CHECK(readable >= 60);
  CHECK(readable <= 70);
  CHECK(cluster.machine.first_watchable() == Revision(1));
}

}  // namespace holdfast::state
