#include <string>

#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

constexpr std::size_t kLarge = config::ConfigTable::kLargeValueBytes;

struct StoredMachine : ClusterOfOne {
  explicit StoredMachine(std::uint16_t level = level::kLargeValues) { apply(RaiseFeatureLevel{level}); }

  void put_all(int keys, char letter) {
    for (int key = 0; key < keys; ++key) put("key-" + std::to_string(key), std::string(kLarge, letter));
  }
  void checkpoint(Machine::Walk walk = Machine::Walk::kAll) {
    take_checkpoint(
        machine, disk, 100, [] {}, walk);
  }
  void compact() { REQUIRE(apply(CompactHistory{machine.revision().next()}).reply); }
  void check_restart() const {
    Machine restarted;
    disk.load_into(restarted);
    CHECK(restarted.config().all() == machine.config().all());
    CHECK(restarted.config().last_value_id() == machine.config().last_value_id());
    CHECK(restarted.config().key_memory_bytes() == machine.config().key_memory_bytes());
  }
  /// Without the table of large values.
  std::size_t stored_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [key, row] : disk.rows) bytes += text_bytes(row);
    for (const HistoryPack& pack : disk.packs) bytes += encode_history(pack.changes).size();
    return bytes;
  }

  CheckpointDisk disk;
};

TEST_CASE_METHOD(StoredMachine,
                 "a large value is stored once, until the change that replaced it is compacted") {
  put_all(100, 'a');
  checkpoint();
  put_all(100, 'b');
  put("small", std::string(kLarge - 1, 's'));
  checkpoint();
  CHECK(disk.values.size() == 200);
  CHECK(stored_bytes() < 200 * kLarge / 3);
  check_restart();

  compact();
  checkpoint();
  CHECK(disk.values.size() == 100);
  check_restart();

  apply(config::Delete{config::KeyRange::prefix(""), {}});
  checkpoint();
  CHECK(disk.values.size() == 100);
  compact();
  checkpoint();
  CHECK(disk.values.empty());
}

TEST_CASE_METHOD(StoredMachine, "a start reads no replaced value, even if the rows lag behind the history") {
  put_all(2000, 'a');
  checkpoint();
  put_all(2000, 'b');
  put_all(1000, 'c');
  checkpoint(Machine::Walk::kUnderLoad);
  REQUIRE(machine.config().stale_rows().lag() == 3000);
  for (const HistoryPack& pack : disk.packs) {
    for (const ReplacedValue& value : pack.replaced) disk.values.erase(value.id);
  }
  REQUIRE(disk.values.size() == 2000);
  check_restart();
}

TEST_CASE_METHOD(StoredMachine, "a checkpoint without the value of a current key does not load") {
  put_all(1, 'a');
  checkpoint();
  Machine restarted;
  for (const auto& [key, row] : disk.rows) REQUIRE(restarted.load(key.first, row));
  const auto missing = [](ValueId) -> Result<Blob> { return fail(Errc::kCorrupt, "it is missing"); };
  CHECK(restarted.finish_loading(missing).error().code == Errc::kCorrupt);
}

TEST_CASE("the large values of an older level migrate in parts, and every checkpoint between them loads") {
  StoredMachine stored(level::kLargeValues - 1);
  Machine& machine = stored.machine;
  stored.put_all(300, 'a');
  CHECK_FALSE(machine.migrate_values(1 << 20));
  stored.checkpoint();
  CHECK(stored.disk.values.empty());

  stored.apply(RaiseFeatureLevel{level::kLargeValues});
  const std::uint64_t digest = machine.digest();
  REQUIRE(machine.migrate_values(20 * kLarge));
  stored.disk.write(machine.take_config_rows(100));
  CHECK(machine.digest() == digest);

  int parts = 0;
  for (; machine.migrate_values(20 * kLarge); ++parts) {
    while (machine.is_walking_config()) stored.disk.write(machine.take_config_rows(100));
    // Keys change before and after their migration.
    stored.put("key-" + std::to_string(parts), std::string(kLarge, 'b'));
    stored.apply(config::Delete{config::KeyRange::one("key-" + std::to_string(100 + 13 * parts)), {}});
    stored.checkpoint();
    stored.check_restart();
  }
  CHECK(parts > 10);
  stored.compact();
  stored.checkpoint();
  CHECK(stored.disk.values.size() == machine.config().all().size());
  CHECK(stored.stored_bytes() < 300 * kLarge / 10);
}

}  // namespace
}  // namespace holdfast::state
