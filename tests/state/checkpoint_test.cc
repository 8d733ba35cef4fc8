#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"
#include "tests/state/random_commands.h"

using namespace holdfast;
using namespace holdfast::state;

TEST_CASE(
    "a checkpoint taken in slices under load is the state at its index, and from there both go on alike") {
  int lagged = 0;
  int compacted = 0;
  std::map<std::string, std::size_t> rows;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    INFO("seed " << seed);
    Machine machine;
    CheckpointDisk disk;
    RandomCommands commands(seed, seed % 2 == 0);
    std::vector<Blob> log;
    const auto apply = [&](const Command& command) {
      log.push_back(encode(command).value());
      machine.apply(machine.applied().next(), log.back());
    };
    const auto apply_one = [&] { apply(commands.next(machine)); };
    apply({{}, {}, RaiseFeatureLevel{kSupportedLevel}});
    for (int round = 0; round < 5; ++round) {
      for (int i = 0; i < 200; ++i) apply_one();
      const bool busy = round % 2 == 1;
      const Index frozen =
          take_checkpoint(machine, disk, 5, apply_one,
                          busy ? Machine::Walk::kAtIntervals : Machine::Walk::kLast, busy ? 20 : 1000);

      Machine twin;
      while (twin.applied() < frozen) twin.apply(twin.applied().next(), log[twin.applied().value()]);
      Machine loaded;
      disk.load_into(loaded);
      check_equal(loaded, twin);
      lagged += loaded.rows_pending() > 0;
      for (const char* table : {"config", "outcomes", "catalog_nodes", "catalog_services", "catalog_checks",
                                "catalog_sessions", "catalog_indexes", "events"})
        rows[table] += disk.rows_of(table);
      while (loaded.applied() < machine.applied()) {
        loaded.apply(loaded.applied().next(), log[loaded.applied().value()]);
      }
      check_equal(loaded, machine);
    }
    compacted += machine.first_watchable() > Revision(1);
  }
  CHECK(compacted > 0);
  CHECK(lagged > 0);
  for (const auto& counted : rows) {
    INFO(counted.first);
    CHECK(counted.second > 0);
  }
}

TEST_CASE("history in the checkpoint and in memory join without a gap, on a restarted machine too") {
  ClusterOfOne cluster;
  CheckpointDisk disk;
  for (int i = 0; i < 1500; ++i) cluster.put("/k" + std::to_string(i % 7), std::to_string(i));
  take_checkpoint(cluster.machine, disk, 100, [] {});
  Machine loaded;
  disk.load_into(loaded);
  CHECK(loaded.history().first_in_memory() == Revision(1501));
  CHECK(loaded.first_watchable() == Revision(1));
  REQUIRE(disk.packs.size() > 1);
  std::uint64_t expected = 1;
  for (const HistoryPack& pack : disk.packs) {
    CHECK(pack.first == Revision(expected));
    const auto changes = decode_history(encode_history(pack.changes)).value();
    for (const config::Change& change : changes) {
      REQUIRE(change.revision() == Revision(expected));
      REQUIRE(change.value() == std::to_string(expected - 1));
      ++expected;
    }
    CHECK(pack.last == Revision(expected - 1));
  }
  CHECK(expected == 1501);
}

TEST_CASE("a checkpoint costs what changed since the last, and churn that comes to nothing costs nothing") {
  ClusterOfOne cluster;
  CheckpointDisk disk;
  for (int i = 0; i < 1000; ++i) cluster.put("/k" + std::to_string(i), "x");
  take_checkpoint(cluster.machine, disk, 100, [] {});
  CHECK(cluster.machine.rows_pending() == 0);
  cluster.put("/k1", "y");
  CHECK(cluster.machine.rows_pending() == 1);
  const LeaseId lease = cluster.grant();
  cluster.acquire("deploy", lease);
  for (std::uint64_t sequence = 1; sequence < 10; ++sequence) {
    cluster.put("/k1", "z", {}, {lease, sequence, sequence});
  }
  cluster.apply(RevokeLease{lease});
  REQUIRE(cluster.machine.walk_config(Machine::Walk::kAtIntervals));
  CHECK(cluster.machine.take_config_rows(100).size() == 1);
  CHECK_FALSE(cluster.machine.is_walking_config());
  CHECK(cluster.machine.rows_pending() == 0);
}

TEST_CASE("while a large table is written to its rows lag, until as many changes came as it has rows") {
  ClusterOfOne cluster;
  Machine& machine = cluster.machine;
  CheckpointDisk disk;
  constexpr int kKeys = 10'000;
  for (int i = 0; i < kKeys; ++i) cluster.put("/k" + std::to_string(i), "x");
  take_checkpoint(
      machine, disk, 1000, [] {}, Machine::Walk::kAtIntervals);
  CHECK(machine.rows_pending() == 0);

  for (int i = 0; i < 5000; ++i) cluster.put("/k" + std::to_string(i), "y");
  CHECK_FALSE(machine.walk_config(Machine::Walk::kAtIntervals));
  take_checkpoint(
      machine, disk, 1000, [] {}, Machine::Walk::kAtIntervals);
  CHECK(machine.rows_pending() == 5000);
  {
    Machine loaded;
    disk.load_into(loaded);
    check_equal(loaded, machine);
    CHECK(loaded.rows_pending() == 5000);
    CHECK(loaded.walk_config(Machine::Walk::kAtRest));
  }
  for (int i = 0; i < 5000; ++i) cluster.put("/k" + std::to_string(i), "z");
  CheckpointDisk later = disk;
  take_checkpoint(
      machine, later, 1000, [] {}, Machine::Walk::kAtIntervals);
  CHECK(machine.rows_pending() == 0);
  CHECK(later.rows_of("config") == kKeys);
  Machine loaded;
  later.load_into(loaded);
  check_equal(loaded, machine);
}

TEST_CASE("a member's last checkpoint leaves many rows to its next start, even in the middle of a walk") {
  ClusterOfOne cluster;
  Machine& machine = cluster.machine;
  CheckpointDisk disk;
  constexpr int kMost = 100'000;
  const auto change_all = [&cluster](int keys) {
    for (int i = 0; i < keys; ++i) cluster.put("/k" + std::to_string(i), "x");
  };
  change_all(kMost);
  CHECK(machine.walk_config(Machine::Walk::kLast));
  take_checkpoint(machine, disk, 1000, [] {});
  CHECK(machine.rows_pending() == 0);

  change_all(kMost + 1);
  CHECK_FALSE(machine.walk_config(Machine::Walk::kLast));
  REQUIRE(machine.walk_config(Machine::Walk::kAtIntervals));
  disk.write(machine.take_config_rows(1000));
  REQUIRE(machine.is_walking_config());
  take_checkpoint(machine, disk, 1000, [] {});
  CHECK(machine.rows_pending() == kMost + 1);
  Machine loaded;
  disk.load_into(loaded);
  check_equal(loaded, machine);
}

TEST_CASE("under load the rows lag by two changes each, and those of a small table by more") {
  ClusterOfOne cluster;
  Machine& machine = cluster.machine;
  CheckpointDisk disk;
  const auto [keys, lag] = GENERATE(std::pair(2000, 1 << 18), std::pair(150'000, 300'000));
  const auto change = [&cluster, keys = keys](int times) {
    for (int i = 0; i < times; ++i) cluster.put("/k" + std::to_string(i % keys), std::to_string(i));
  };
  change(keys);
  take_checkpoint(
      machine, disk, 1000, [] {}, Machine::Walk::kAtIntervals);
  change(lag - 1);
  CHECK_FALSE(machine.walk_config(Machine::Walk::kUnderLoad));
  change(1);
  take_checkpoint(
      machine, disk, 1000, [] {}, Machine::Walk::kUnderLoad);
  CHECK(machine.rows_pending() == 0);
  change(keys);
  CHECK_FALSE(machine.walk_config(Machine::Walk::kUnderLoad));
  CHECK(machine.walk_config(Machine::Walk::kAtIntervals));
}

TEST_CASE("rows are brought up early when what they lack keeps compacted history on the disk") {
  ClusterOfOne cluster;
  Machine& machine = cluster.machine;
  CheckpointDisk disk;
  cluster.apply(RaiseFeatureLevel{kSupportedLevel});
  constexpr int kKeys = 10'000;
  for (int i = 0; i < kKeys; ++i) cluster.put("/k" + std::to_string(i), "x");
  take_checkpoint(machine, disk, 1000, [] {});
  const auto change = [&cluster](int times) {
    for (int i = 0; i < times; ++i) cluster.put("/k" + std::to_string(i), std::string(40'000, 'y'));
  };
  // More than are brought up by name: 44 MB, and then 80.
  change(1100);
  CHECK_FALSE(machine.walk_config(Machine::Walk::kAtIntervals));
  cluster.apply(CompactHistory{machine.revision().next()});
  CHECK_FALSE(machine.walk_config(Machine::Walk::kUnderLoad));
  const auto walk = GENERATE(Machine::Walk::kAtRest, Machine::Walk::kAtIntervals, Machine::Walk::kUnderLoad);
  if (walk == Machine::Walk::kUnderLoad) change(900);
  take_checkpoint(
      machine, disk, 1000, [] {}, walk);
  CHECK(machine.rows_pending() == 0);
  CHECK(machine.history_needed() == machine.first_watchable());
  Machine loaded;
  disk.load_into(loaded);
  check_equal(loaded, machine);
}

TEST_CASE("a checkpoint whose history ends before its last change is refused") {
  ClusterOfOne cluster;
  CheckpointDisk disk;
  for (int i = 0; i < 6000; ++i) cluster.put("/k" + std::to_string(i), "x");
  take_checkpoint(cluster.machine, disk, 1000, [] {});
  for (int i = 0; i < 5000; ++i) cluster.put("/k" + std::to_string(i), "y");
  take_checkpoint(
      cluster.machine, disk, 1000, [] {}, Machine::Walk::kAtIntervals);
  disk.packs.pop_back();
  Machine machine;
  for (const auto& [key, row] : disk.rows) REQUIRE(machine.load(key.first, row));
  for (const HistoryPack& pack : disk.packs) {
    if (pack.last < machine.history_wanted()) continue;
    REQUIRE(machine.load_history(encode_history(pack.changes)));
  }
  const auto finished = machine.finish_loading();
  REQUIRE_FALSE(finished);
  CHECK(finished.error().code == Errc::kCorrupt);
  CHECK(finished.error().message.find("11000, its last change") != std::string::npos);
}

TEST_CASE("a checkpoint that lacks a row of meta, or has an unreadable one, is refused and named") {
  ClusterOfOne cluster;
  cluster.put("/a", "1");
  CheckpointDisk disk;
  take_checkpoint(cluster.machine, disk, 100, [] {});
  {
    CheckpointDisk broken = disk;
    broken.rows.erase({0, {"digest"}});
    Machine machine;
    for (const auto& [key, row] : broken.rows) REQUIRE(machine.load(key.first, row));
    const auto finished = machine.finish_loading();
    REQUIRE_FALSE(finished);
    CHECK(finished.error().code == Errc::kCorrupt);
    CHECK(finished.error().message.find("digest") != std::string::npos);
  }
  {
    Machine machine;
    Row row = disk.rows.at({2, {"/a"}});
    row.pop_back();
    const auto loaded = machine.load(2, row);
    REQUIRE_FALSE(loaded);
    CHECK(loaded.error().code == Errc::kCorrupt);
    CHECK(loaded.error().message.find("table config") != std::string::npos);
    CHECK_FALSE(machine.load(99, row));
    CHECK_FALSE(machine.load(7, {std::int64_t{1}, std::int64_t{1}, Blob("not an outcome")}));
  }
}

TEST_CASE("no rows at all make the machine of a new cluster") {
  Machine machine;
  REQUIRE(machine.finish_loading());
  CHECK(machine.applied() == Index(0));
  CHECK(machine.history().first_in_memory() == Revision(1));
}
