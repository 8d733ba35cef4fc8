#include "state/backup_rows.h"

#include <map>

#include "state/row_codec.h"
#include "state/rows.h"
#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/random_commands.h"

using namespace holdfast;
using namespace holdfast::state;

namespace {

constexpr std::uint64_t kMade = 1'700'000'000;

/// Rows by table and key, as storage keeps them.
class Rows {
 public:
  void write(const std::vector<RowChange>& changes) {
    for (const RowChange& change : changes) {
      Row key(
          change.cells.begin(),
          change.cells.begin() + static_cast<std::ptrdiff_t>(table_descriptions()[change.table].key_columns));
      auto& table = rows_[change.table];
      const auto found = std::find_if(table.begin(), table.end(), [&](const Row& row) {
        return std::equal(key.begin(), key.end(), row.begin());
      });
      if (found != table.end()) table.erase(found);
      if (!change.removed) table.push_back(change.cells);
    }
  }
  template <typename Take>
  void each(const Take& take) const {
    for (const auto& [table, rows] : rows_)
      for (const Row& row : rows) take(table, row);
  }

 private:
  std::map<std::size_t, std::vector<Row>> rows_;
};

/// A checkpoint of which some rows of the configuration lag, with its whole history.
struct Checkpoint {
  Rows rows;
  std::vector<HistoryPack> history;

  void take(Machine& machine, std::size_t config_rows) {
    if (machine.walk_config(Machine::Walk::kAtIntervals)) rows.write(machine.take_config_rows(config_rows));
    machine.freeze();
    for (auto some = machine.take_rows(100); !some.empty(); some = machine.take_rows(100)) rows.write(some);
    for (auto packs = machine.take_history(9); !packs.empty(); packs = machine.take_history(9))
      history.insert(history.end(), packs.begin(), packs.end());
    machine.checkpoint_durable(0);
  }
};

/// Takes what was changed after each pack: the least that memory could hold.
Result<Rows> backup_of(const Checkpoint& checkpoint, const std::vector<HistoryPack>& history) {
  BackupRows backup(kMade);
  Rows rows;
  checkpoint.rows.each([&](std::size_t table, const Row& row) {
    if (*backup.take(table, row)) rows.write({{table, false, row}});
  });
  for (const HistoryPack& pack : history) {
    if (pack.last < backup.history_wanted()) continue;
    if (auto added = backup.add_history(encode_history(pack.changes)); !added) return fail(added.error());
    CHECK(backup.bytes() > 0);
    rows.write(backup.take_changes());
    CHECK(backup.bytes() == 0);
  }
  auto rest = backup.finish();
  if (!rest) return fail(rest.error());
  rows.write(*rest);
  return rows;
}

}  // namespace

TEST_CASE("a backup's rows are the whole state of the checkpoint, also where the checkpoint's rows lag") {
  std::size_t lagged = 0;
  std::size_t catalog_services = 0;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    INFO("seed " << seed);
    Machine machine;
    Checkpoint checkpoint;
    RandomCommands commands(seed, false);
    for (int round = 0; round < 4; ++round) {
      for (int i = 0; i < 300; ++i)
        machine.apply(machine.applied().next(), encode(commands.next(machine)).value());
      checkpoint.take(machine, 3);
    }
    lagged += machine.config().stale_rows().lag();

    const auto rows = backup_of(checkpoint, checkpoint.history);
    REQUIRE(rows);
    Machine restored;
    rows->each([&](std::size_t table, const Row& row) { REQUIRE(restored.load(table, row)); });
    CHECK(restored.history_wanted() > machine.revision());
    REQUIRE(restored.finish_loading());

    CHECK(restored.config().all() == machine.config().all());
    CHECK(restored.leases().all() == machine.leases().all());
    CHECK(restored.registry().all() == machine.registry().all());
    check_equal(restored.catalog(), machine.catalog());
    catalog_services += restored.catalog().rows().services.all().size();
    CHECK(restored.tables().lock_delays.rows().all() == machine.tables().lock_delays.rows().all());
    CHECK(restored.locks().all() == machine.locks().all());
    CHECK(restored.locks().last_token() == machine.locks().last_token());
    CHECK(restored.applied() == machine.applied());
    CHECK(restored.revision() == machine.revision());
    CHECK(restored.first_watchable() == machine.revision().next());
    CHECK(restored.backup_made() == kMade);
    CHECK(restored.is_history_limited());
    CHECK(restored.feature_level() >= level::kSecondRelease);
    CHECK(restored.members().empty());
  }
  CHECK(lagged > 0);
  CHECK(catalog_services > 0);
}

TEST_CASE("a history that lacks the newest changes makes no backup") {
  Machine machine;
  Checkpoint checkpoint;
  for (int i = 0; i < 3; ++i) {
    const config::Put put{"key", Blob(std::to_string(i)), {}, {}};
    machine.apply(machine.applied().next(), encode({{}, milliseconds(i), put}).value());
    checkpoint.take(machine, 0);
  }
  REQUIRE(machine.config().stale_rows().lag() > 0);
  REQUIRE(backup_of(checkpoint, checkpoint.history));
  checkpoint.history.pop_back();
  const auto refused = backup_of(checkpoint, checkpoint.history);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::kCorrupt);
}

TEST_CASE("copied rows contain the whole state, need no history and ignore later commands") {
  Machine machine;
  Machine expected;
  RandomCommands commands(GENERATE(1U, 2U, 3U), false);
  for (int i = 0; i < 1200; ++i) {
    const Blob command = encode(commands.next(machine)).value();
    for (Machine* each : {&machine, &expected}) each->apply(each->applied().next(), command);
  }
  const RowSource rows = machine.copy_rows();
  for (int i = 0; i < 300; ++i)
    machine.apply(machine.applied().next(), encode(commands.next(machine)).value());

  CheckpointDisk disk;
  REQUIRE(rows([&](const RowChange& row) {
    disk.write({row});
    return Result<void>();
  }));
  Machine loaded;
  disk.load_into(loaded);
  check_equal(expected, loaded);
}
