#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

/// Checkpoints that leave out compacted history, and checkpoints that are withdrawn.
namespace holdfast::state {
namespace {

struct ReducingMachine : ClusterOfOne {
  explicit ReducingMachine(std::uint16_t level) { apply(RaiseFeatureLevel{level}); }

  void compact() { REQUIRE(apply(CompactHistory{machine.revision().next()}).reply); }
  void change(Random& random) {
    const std::string key = std::to_string(random.between(100, 160));
    if (random.chance(80)) {
      put(key, std::string(random.chance(30) ? 20'000 : 10, static_cast<char>(random.between('a', 'z'))));
    } else if (random.chance(70)) {
      apply(config::Delete{config::KeyRange::prefix(key.substr(0, random.between(2, 3))), {}});
    } else {
      compact();
      grant();
    }
  }
  /// Takes up to `lagging` rows of keys, and the rest of a checkpoint after `between` has run.
  void take(std::size_t lagging, const auto& between) {
    rows.clear();
    if (lagging > 0 && machine.walk_config(Machine::Walk::kAll)) rows = machine.take_config_rows(lagging);
    between();
    machine.freeze(machine.first_watchable());
    for (RowChange& row : machine.take_rows(1'000'000)) rows.push_back(std::move(row));
    packs = machine.take_history(1'000'000);
  }
  void commit_and_restart() {
    disk.write(rows);
    for (const HistoryPack& pack : packs) {
      disk.packs.push_back(pack);
      for (const LargeValue& value : pack.values) REQUIRE(disk.values.emplace(value.id, value.bytes).second);
    }
    machine.checkpoint_durable(0);
    std::erase_if(disk.packs, [this](const HistoryPack& pack) {
      if (pack.last >= machine.history_needed()) return false;
      for (const ReplacedValue& value : pack.replaced) disk.values.erase(value.id);
      return true;
    });
    Machine restarted;
    disk.load_into(restarted);
    check_equal(machine, restarted);
  }

  CheckpointDisk disk;
  std::vector<RowChange> rows;
  std::vector<HistoryPack> packs;
};

TEST_CASE("a compacted delete is stored without its values, and as one range if all members can read that") {
  const std::uint16_t level = GENERATE(level::kLargeValues, level::kDeletedRanges);
  ReducingMachine member(level);
  for (int key = 0; key < 500; ++key) member.put("cache/" + std::to_string(key), std::string(600, 'v'));
  member.put("color", "blue");
  member.take(1000, [] {});
  member.commit_and_restart();
  member.put("cache/large", std::string(5000, 'v'));
  member.apply(config::Delete{config::KeyRange::prefix("cache/"), {}});
  member.compact();
  member.take(0, [] {});
  REQUIRE(member.packs.size() == 1);
  const HistoryPack& pack = member.packs.front();
  CHECK(pack.values.empty());
  CHECK(pack.range_ends.empty() == (level < level::kDeletedRanges));
  CHECK(encode_history(pack.changes, pack.range_ends).size() < (pack.range_ends.empty() ? 60'000U : 400U));
  member.commit_and_restart();
}

TEST_CASE("every checkpoint loads the same state, whatever was compacted, withdrawn or left lagging") {
  const std::uint64_t seed = GENERATE(range(1U, 21U));
  INFO("seed " << seed);
  Random random(seed);
  ReducingMachine member(seed % 4 == 0 ? level::kLargeValues : level::kDeletedRanges);
  const auto change_some = [&] {
    for (std::uint64_t left = random.below(30); left > 0; --left) member.change(random);
  };
  for (int round = 0; round < 40; ++round) {
    change_some();
    member.take(random.below(60), change_some);
    if (random.chance(60)) {
      member.commit_and_restart();
      continue;
    }
    change_some();
    member.machine.put_back(member.rows);
  }
  member.apply(config::Delete{config::KeyRange::prefix("1"), {}});
  member.compact();
  for (int round = 0; round < 4; ++round) {
    member.take(1000, [] {});
    member.commit_and_restart();
  }
  CHECK(member.disk.rows_of("config") == 0);
  CHECK(member.disk.packs.empty());
  CHECK(member.disk.values.empty());
}

}  // namespace
}  // namespace holdfast::state
