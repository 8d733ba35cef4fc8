#include <vector>

#include "storage/checkpoint/checkpoint_database.h"
#include "storage/sqlite/failure.h"
#include "tests/catch.h"
#include "tests/storage/fault_vfs.h"

/// A checkpoint whose tables grow from one feature level to the next. The first release is a program that
/// knows kOlder.
using namespace holdfast;
using namespace holdfast::storage;

namespace {

const std::vector<TableDescription> kOlder = {
    {"leases", {{"id", ColumnType::kInteger}, {"ttl_ms", ColumnType::kInteger}}, 1},
    {"members", {{"id", ColumnType::kInteger}, {"name", ColumnType::kText}}, 1},
};

const std::vector<TableDescription> kNewer = {
    {"leases",
     {{"id", ColumnType::kInteger},
      {"ttl_ms", ColumnType::kInteger},
      {"owner", ColumnType::kText, 5},
      {"note", ColumnType::kBytes, 6},
      {"grace_ms", ColumnType::kInteger, 7}},
     1},
    kOlder[1],
    {"epochs", {{"revision", ColumnType::kInteger}, {"epoch", ColumnType::kInteger}}, 1, 5},
};

RowChange older_lease(std::int64_t id, std::int64_t ttl) { return {0, false, {id, ttl}}; }
RowChange lease(std::int64_t id, std::int64_t ttl, const std::string& owner = "",
                const std::string& note = "", std::int64_t grace = 0) {
  return {0, false, {id, ttl, owner, Blob(note), grace}};
}
RowChange epoch(std::int64_t revision, std::int64_t number) { return {2, false, {revision, number}}; }

using Contents = std::vector<std::vector<Row>>;

/// All rows, by table; they must be what the digests say.
Contents contents_of(CheckpointDatabase& checkpoint) {
  Contents contents(3);
  const auto loaded = checkpoint.load([&](std::size_t table, const Row& row) -> Result<void> {
    contents[table].push_back(row);
    return {};
  });
  REQUIRE(loaded);
  return contents;
}

struct Disk {
  FaultyDisk disk{1};
  FaultVfs vfs{disk};
  Location location{"state.db", vfs.name()};

  void write(const std::vector<TableDescription>& tables, std::uint64_t index,
             const std::vector<RowChange>& rows) {
    CheckpointDatabase checkpoint(location, tables, "here");
    checkpoint.write(rows, {});
    checkpoint.commit(Index(index));
  }
  Contents read(const std::vector<TableDescription>& tables) {
    CheckpointDatabase checkpoint(location, tables, "here");
    return contents_of(checkpoint);
  }
};

}  // namespace

TEST_CASE("what a later level brought is read as nothing from a checkpoint that is older") {
  Disk disk;
  disk.write(kOlder, 1, {older_lease(1, 10), {1, false, {std::int64_t{1}, std::string("n1")}}});
  CHECK(disk.read(kNewer) ==
        Contents{{lease(1, 10).cells}, {{std::int64_t{1}, std::string("n1")}}, std::vector<Row>()});
}

TEST_CASE("an older version reads what a newer one has written, until a row says something new") {
  Disk disk;
  disk.write(kOlder, 1, {older_lease(1, 10), older_lease(2, 10)});
  disk.write(kNewer, 2,
             {lease(2, 20), lease(3, 30), {0, true, {std::int64_t{1}}}, {2, true, {std::int64_t{1}}}});
  CHECK(disk.read(kOlder) == Contents{{older_lease(2, 20).cells, older_lease(3, 30).cells}, {}, {}});

  const RowChange says_more = GENERATE(lease(2, 20, "me"), lease(2, 20, "", "n"), epoch(7, 1));
  disk.write(kNewer, 3, {says_more});
  CHECK_THROWS_AS(disk.read(kOlder), ForeignFormat);
  CHECK(disk.read(kNewer)[says_more.table].front() == says_more.cells);
}

TEST_CASE("a column is added with those before it, and with none behind it") {
  Disk disk;
  disk.write(kOlder, 1, {older_lease(1, 10)});
  disk.write(kNewer, 2, {lease(2, 20, "", "n")});
  std::vector<TableDescription> of_level_6 = kNewer;
  of_level_6[0].columns.pop_back();
  CHECK(disk.read(of_level_6)[0].size() == 2);
  disk.write(kNewer, 3, {lease(1, 10, "me", "", 5), epoch(1, 1)});
  CHECK(disk.read(kNewer) ==
        Contents{{lease(1, 10, "me", "", 5).cells, lease(2, 20, "", "n").cells}, {}, {epoch(1, 1).cells}});
}

TEST_CASE("a rebuilt checkpoint lacks what no row has needed, and is the same otherwise") {
  Disk disk, grown;
  disk.write(kNewer, 1, {lease(1, 10)});
  CHECK(disk.read(kOlder)[0].size() == 1);
  disk.write(kNewer, 2, {lease(1, 10, "me", "n", 5), epoch(1, 1)});
  grown.write(kOlder, 1, {older_lease(1, 10)});
  for (const RowChange& step : {lease(1, 10, "me"), lease(1, 10, "me", "n"), lease(1, 10, "me", "n", 5)}) {
    grown.write(kNewer, 2, {step});
  }
  grown.write(kNewer, 2, {epoch(1, 1)});
  CHECK(disk.read(kNewer) == grown.read(kNewer));
}

TEST_CASE("what a checkpoint that is dropped had added is gone, and is added again by the next one") {
  Disk disk;
  disk.write(kOlder, 1, {older_lease(1, 10)});
  {
    CheckpointDatabase checkpoint(disk.location, kNewer, "here");
    checkpoint.write({lease(1, 10, "me"), epoch(1, 1)}, {});
    checkpoint.abandon();
    checkpoint.write({lease(2, 20)}, {});
    checkpoint.commit(Index(2));
  }
  CHECK(disk.read(kOlder)[0].size() == 2);
  CheckpointDatabase checkpoint(disk.location, kNewer, "here");
  checkpoint.write({lease(1, 10, "me"), epoch(1, 1)}, {});
  checkpoint.abandon();
  checkpoint.write({lease(1, 10, "me"), epoch(1, 1)}, {});
  checkpoint.commit(Index(3));
  CHECK(contents_of(checkpoint) ==
        Contents{{lease(1, 10, "me").cells, lease(2, 20).cells}, {}, {epoch(1, 1).cells}});
}

TEST_CASE("a table or a column that was added and is gone is damage") {
  Disk disk;
  disk.write(kNewer, 1, {lease(1, 10, "me"), epoch(1, 1)});
  const char* damage = GENERATE("DROP TABLE epochs", "ALTER TABLE leases DROP COLUMN owner");
  {
    Connection connection(disk.location.path, disk.location.vfs);
    connection.execute("PRAGMA locking_mode=EXCLUSIVE");
    connection.execute(damage);
  }
  CHECK_THROWS_AS(disk.read(kNewer), StorageFailure);
}
