#include <memory>
#include <string>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"
#include "tests/catch.h"
#include "tests/storage/by_hand.h"
#include "tests/storage/history_pack.h"
#include "tests/storage/watched_disk.h"

namespace holdfast::storage {
namespace {

const std::vector<TableDescription> kTablesWithValues = {
    {"keys",
     {{"key", ColumnType::kText}, {"value", ColumnType::kBytes}, {kValueIdColumn, ColumnType::kInteger, 12}},
     1,
     1,
     "value"},
    {"epochs", {{"revision", ColumnType::kInteger}, {"epoch", ColumnType::kInteger}}, 1, 5}};
const RowChange kLaterLevel = {1, false, {std::int64_t{1}, std::int64_t{7}}};

std::string value_text(ValueId id, std::size_t bytes = 1000) {
  std::string text = "<value " + std::to_string(id) + ">";
  text.resize(bytes, '.');
  return text;
}

RowChange row_with(const std::string& key, ValueId id) {
  return {0, false, {key, Blob(), static_cast<std::int64_t>(id)}};
}

/// The pack of revision n writes `count` values, which replace the values of the previous pack.
node::HistoryPack pack_with_values(std::uint64_t n, std::uint64_t count, std::size_t bytes = 1000) {
  node::HistoryPack pack = history_pack(n, n, std::string(5000, 'h'));
  for (ValueId id = (n - 1) * count + 1; id <= n * count; ++id) {
    pack.values.push_back({id, Blob(value_text(id, bytes))});
    if (n > 1) pack.replaced.push_back({id - count, bytes});
  }
  return pack;
}

/// A store whose thread is the test.
struct ValueStore {
  ValueStore() { here.watch(1 << 20, 0); }
  ~ValueStore() { close(); }

  bool open() {
    CheckpointStoreOptions options = here.checkpoint_options();
    options.tables = kTablesWithValues;
    options.runner = [this] { return std::make_unique<ByHand>(hand); };
    auto opened = SqliteCheckpointStore::open(std::move(options));
    if (!opened) return false;
    store = *std::move(opened);
    store->start();
    return true;
  }
  void close() { store.reset(); }
  Maintenance turn() {
    const Maintenance left = hand->turn().value_or(Maintenance::kAll);
    here.loop.run_ready();
    return left;
  }
  bool commit(std::uint64_t applied) {
    store->commit(Index(applied), [this, applied] { durable = applied; });
    while (turn() == Maintenance::kMoreNow) continue;
    return durable == applied;
  }
  void rest() {
    while (turn() != Maintenance::kAll) continue;
  }
  bool contains(const std::string& text) const {
    return (here.disk.contents("state.db") + here.disk.contents("state.db-wal")).find(text) !=
           std::string::npos;
  }

  Watched here{1};
  ByHand* hand = nullptr;
  std::unique_ptr<SqliteCheckpointStore> store;
  std::uint64_t durable = 0;
};

TEST_CASE("a table shows its large values under its old name and columns, also after a rollback") {
  FaultyDisk disk(1);
  const FaultVfs vfs(disk);
  const Location location{"state.db", vfs.name()};
  const auto query = [&](const char* sql) {
    Connection file(location.path, location.vfs);
    hold_exclusively(file);
    return file.query(sql);
  };
  const auto write_large = [](CheckpointDatabase& checkpoint) {
    checkpoint.write({row_with("large", 1)}, {pack_with_values(1, 1)});
  };
  {
    CheckpointDatabase checkpoint(location, kTablesWithValues, "here");
    write_large(checkpoint);
    checkpoint.abandon();
    checkpoint.write({{0, false, {"small", Blob("inline"), std::int64_t{0}}}}, {});
    checkpoint.commit(Index(1));
  }
  CHECK(query("PRAGMA user_version") == "2");
  CHECK(
      query("SELECT group_concat(name) FROM sqlite_schema WHERE name LIKE 'keys%' OR name LIKE '%values'") ==
      "keys");
  {
    CheckpointDatabase checkpoint(location, kTablesWithValues, "here");
    write_large(checkpoint);
    checkpoint.commit(Index(2));
  }
  CHECK(query("PRAGMA user_version") == "3");
  CHECK(query("SELECT group_concat(name) FROM pragma_table_info('keys')") == "key,value");
  CHECK(query("SELECT group_concat(value) FROM keys") == value_text(1) + ",inline");
  CheckpointDatabase reopened(location, kTablesWithValues, "here");
  CHECK(reopened.load([](std::size_t, const Row&) { return Result<void>(); }));
  CHECK(reopened.read_value(1).value().view() == value_text(1));
  CHECK(reopened.read_value(2).error().code == Errc::kCorrupt);
}

TEST_CASE_METHOD(ValueStore,
                 "a replaced value is erased with the pack that replaced it, and no other value is") {
  const std::size_t bytes = GENERATE(1000, 20'000);
  REQUIRE(open());
  store->write({kLaterLevel}, {pack_with_values(1, 10, bytes), pack_with_values(2, 10, bytes),
                               pack_with_values(3, 10, bytes)});
  REQUIRE(commit(1));
  CHECK(store->use().history >= 20 * bytes);
  store->drop_history(Revision(3));
  rest();
  for (ValueId id = 1; id <= 30; ++id) CHECK(contains("<value " + std::to_string(id) + ">") == (id > 10));
  CHECK(store->use().history < 10 * bytes + 6000);
}

TEST_CASE_METHOD(ValueStore, "under load, a checkpoint reuses the pages of the values that it removes") {
  constexpr std::uint64_t kPacks = 12;
  constexpr std::uint64_t kValues = 250;
  REQUIRE(open());
  store->write({kLaterLevel}, {});
  std::uint64_t revision = 0;
  std::uint64_t frames = 0;
  for (std::uint64_t applied = 1; applied <= 8; ++applied) {
    frames = store->frames_written();
    for (std::uint64_t pack = 0; pack < kPacks; ++pack)
      store->write({}, {pack_with_values(++revision, kValues)});
    store->commit(Index(applied), {});
    store->drop_history(Revision(revision));
    turn();
  }
  const std::uint64_t pages = kPacks * kValues / 4;
  CHECK(store->frames_written() - frames < pages * 5 / 4);
  CHECK(here.disk.contents("state.db").size() < 3 * pages * kPageBytes);
  CHECK(here.loop.fatal().empty());
}

TEST_CASE("after a power cut at any point, no needed value is missing, and the others are still removed") {
  const Loss loss = GENERATE(Loss::kOmit, Loss::kGarble);
  std::uint64_t operations = 1;
  for (std::uint64_t k = 0; k <= operations; ++k) {
    CAPTURE(k);
    FaultyDisk disk(k + 1);
    const FaultVfs vfs(disk);
    const Location location{"state.db", vfs.name()};
    disk.fail_at(k, k > 0 ? Fault::kPowerCut : Fault::kNone);
    try {
      CheckpointDatabase checkpoint(location, kTablesWithValues, "here");
      for (std::uint64_t n = 1; n <= 5; ++n) {
        checkpoint.write({row_with("key", 6 * n)}, {pack_with_values(n, 6)});
        for (int i = 0; i < 2; ++i) checkpoint.drop_history_in_transaction(Revision(n), 2000);
        checkpoint.commit(Index(n));
        checkpoint.drop_history(Revision(n), 2000);
        checkpoint.checkpoint_wal(WalCheckpoint::kPassive);
      }
    } catch (const StorageFailure&) {
      REQUIRE(k > 0);
    }
    if (k == 0) operations = disk.operations();
    disk.restart(loss);
    CheckpointDatabase checkpoint(location, kTablesWithValues, "here");
    const std::uint64_t applied = checkpoint.state().applied.value();
    while (checkpoint.drop_history(Revision(applied), 2000)) continue;
    for (ValueId id = 1; id <= 6 * applied; ++id)
      CHECK(checkpoint.read_value(id).has_value() == (id + 12 > 6 * applied));
  }
  CHECK(operations > 40);
}

// After a statement has met a malformed page, SQLite fails every write of the open transaction.
TEST_CASE("a zeroed page that a read or a verification meets does not fail the open checkpoint") {
  constexpr std::uint64_t kPacks = 8;
  std::string intact;
  {
    ValueStore written;
    REQUIRE(written.open());
    std::vector<RowChange> rows{kLaterLevel};
    for (ValueId id = 1; id <= 400; ++id) rows.push_back(row_with("key-" + std::to_string(1000 + id), id));
    written.store->write(rows, {});
    for (std::uint64_t n = 1; n <= kPacks; ++n)
      written.store->write({}, {pack_with_values(n, 4, n == 2 ? 9000 : 1000)});
    REQUIRE(written.commit(1));
    written.close();
    intact = written.here.disk.contents("state.db");
  }
  const bool verifies = GENERATE(false, true);
  std::size_t found = 0;
  for (std::size_t at = 0; at < intact.size(); at += kPageBytes) {
    CAPTURE(verifies, at / kPageBytes);
    // Returns false if the checkpoint's own writes need the page.
    const auto writes_checkpoint = [&](bool reads) {
      ValueStore damaged;
      damaged.here.disk.open("state.db", true);
      damaged.here.disk.replace("state.db", std::string(intact).replace(at, kPageBytes, kPageBytes, '\0'));
      if (!damaged.open()) return false;
      damaged.store->write({}, {pack_with_values(kPacks + 1, 4)});
      for (std::uint64_t n = 1; reads && !verifies && n <= kPacks; ++n) {
        const auto read_values = [n](const node::HistoryRow& row) {
          for (ValueId id = 4 * n - 3; id <= 4 * n; ++id) {
            if (const Result<Blob> value = row.values(id))
              CHECK(value->view() == value_text(id, value->size()));
          }
          return Revision();
        };
        damaged.store->visit_history(Revision(n), read_values, [] {});
      }
      if (reads && verifies) damaged.store->verify([](CheckpointFiles&, const Result<void>&) {});
      while (damaged.turn() == Maintenance::kMoreNow) continue;
      if (!damaged.here.loop.fatal().empty()) return false;
      damaged.store->write({}, {pack_with_values(kPacks + 2, 4)});
      const bool is_durable = damaged.commit(2);
      if (reads && damaged.store->is_damaged()) ++found;
      return is_durable && damaged.here.loop.fatal().empty();
    };
    if (writes_checkpoint(false)) CHECK(writes_checkpoint(true));
  }
  CHECK(found >= 15);
}

}  // namespace
}  // namespace holdfast::storage
