#include "storage/sqlite/gathering_vfs.h"

#include <sqlite3.h>

#include <string>
#include <vector>

#include "storage/sqlite/database.h"
#include "storage/sqlite/failure.h"
#include "storage/sqlite/pragmas.h"
#include "storage/sqlite/sqlite.h"
#include "tests/catch.h"
#include "tests/storage/fault_vfs.h"

using namespace holdfast::storage;

namespace {

constexpr int kRows = 300;

void insert_rows(Connection& connection, const char* letter) {
  Transaction transaction(connection);
  Statement insert(connection, "INSERT INTO t (b) VALUES (?)");
  const std::string value(3000, *letter);
  for (int i = 0; i < kRows; ++i) insert.bind_text(0, value).run();
  transaction.commit();
}

std::string count_of(Connection& connection, const std::string& letter) {
  return connection.query(("SELECT count(*) FROM t WHERE substr(b, 3000) = '" + letter + "'").c_str());
}

/// A table with rows of "a", and so few pages kept in memory that a transaction writes many before it
/// commits.
std::unique_ptr<Connection> open(const FaultVfs& vfs) {
  auto connection = std::make_unique<Connection>("a.db", vfs.name());
  apply_pragmas(*connection, kPageBytes);
  connection->execute("PRAGMA cache_size=10");
  connection->execute("CREATE TABLE IF NOT EXISTS t (a INTEGER PRIMARY KEY, b)");
  return connection;
}

}  // namespace

TEST_CASE("pages of one transaction are written together") {
  FaultyDisk disk(1);
  const FaultVfs vfs(disk);
  const auto connection = open(vfs);
  connection->execute("PRAGMA cache_size=-8192");
  disk.fail_at(0, Fault::kNone);
  insert_rows(*connection, "a");
  CHECK(connection->wal_frames() > kRows);
  CHECK(disk.operations() < kRows / 10);
}

TEST_CASE("a checkpoint of the write-ahead log reads many pages at a time") {
  FaultyDisk disk(1);
  const FaultVfs vfs(disk);
  const auto connection = open(vfs);
  insert_rows(*connection, "a");
  const std::uint64_t before = disk.reads();
  connection->checkpoint_wal(WalCheckpoint::kPassive);
  CHECK(disk.reads() - before < kRows / 5);
  CHECK(count_of(*connection, "a") == std::to_string(kRows));
}

TEST_CASE("what is not written yet is read, within a transaction and after it") {
  FaultyDisk disk(1);
  const FaultVfs vfs(disk);
  const auto connection = open(vfs);
  insert_rows(*connection, "a");
  {
    Transaction transaction(*connection);
    connection->execute("UPDATE t SET b = replace(b, 'a', 'c')");
    CHECK(count_of(*connection, "c") == std::to_string(kRows));
  }
  CHECK(count_of(*connection, "a") == std::to_string(kRows));
  connection->checkpoint_wal(WalCheckpoint::kPassive);
  CHECK(connection->query("PRAGMA quick_check") == "ok");
  CHECK(count_of(*connection, "a") == std::to_string(kRows));
}

TEST_CASE("a write that fails late fails the transaction, and nothing of it is there") {
  const Fault fault = GENERATE(Fault::kFull, Fault::kIoError);
  bool failed = true;
  for (std::uint64_t k = 1; failed; ++k) {
    FaultyDisk disk(k);
    const FaultVfs vfs(disk);
    auto connection = open(vfs);
    insert_rows(*connection, "a");
    disk.fail_at(k, fault);
    failed = false;
    try {
      insert_rows(*connection, "b");
    } catch (const DiskFull&) {
      failed = true;
      CHECK(fault == Fault::kFull);
      // And the next one is as whole as if nothing had happened.
      disk.forget_fault();
      insert_rows(*connection, "c");
    } catch (const StorageFailure&) {
      failed = true;
      CHECK(fault == Fault::kIoError);
      CHECK(disk.operations_after_fault() == 0);
      disk.forget_fault();
    }
    INFO("fault at operation " << k);
    connection.reset();
    connection = open(vfs);
    CHECK(connection->query("PRAGMA quick_check") == "ok");
    CHECK(count_of(*connection, "a") == std::to_string(kRows));
    const std::string found = count_of(*connection, "b");
    const bool all = found == std::to_string(kRows);
    // What an error of the disk left is uncertain, but whole; a full disk left nothing.
    CHECK((failed ? found == "0" || (all && fault == Fault::kIoError) : all));
    if (fault == Fault::kFull && failed) CHECK(count_of(*connection, "c") == std::to_string(kRows));
    REQUIRE(k < 500);
  }
}

TEST_CASE("a VFS that is not there is an error") {
  CHECK_THROWS_WITH(GatheringVfs("nowhere"), Catch::Contains("no SQLite VFS named nowhere"));
}

namespace {

/// One file, by the VFS alone.
struct OneFile {
  explicit OneFile(int kind = SQLITE_OPEN_WAL) {
    REQUIRE(vfs != nullptr);
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | kind;
    REQUIRE(vfs->xOpen(vfs, "a-wal", file, flags, nullptr) == SQLITE_OK);
  }
  int write(const std::string& bytes, sqlite3_int64 at) {
    return file->pMethods->xWrite(file, bytes.data(), static_cast<int>(bytes.size()), at);
  }
  int sync() { return file->pMethods->xSync(file, SQLITE_SYNC_NORMAL); }

  FaultyDisk disk{1};
  const FaultVfs faulty{disk};
  GatheringVfs gathering{faulty.name(), 1000};
  sqlite3_vfs* vfs = sqlite3_vfs_find(gathering.name().c_str());
  std::vector<std::uint64_t> memory =
      std::vector<std::uint64_t>(static_cast<std::size_t>(vfs->szOsFile) / 8 + 1);
  sqlite3_file* file = reinterpret_cast<sqlite3_file*>(memory.data());
};

}  // namespace

TEST_CASE("a write that fails where SQLite may pass over it fails the next sync") {
  OneFile one;
  one.disk.fail_at(1, Fault::kFull);
  CHECK(one.write("abc", 0) == SQLITE_OK);
  CHECK(one.file->pMethods->xTruncate(one.file, 1) == SQLITE_FULL);
  CHECK(one.sync() == SQLITE_FULL);
  // It was told; what comes then is another transaction's.
  CHECK(one.write("def", 0) == SQLITE_OK);
  CHECK(one.sync() == SQLITE_OK);
  CHECK(one.disk.contents("a-wal") == "def");
  CHECK(one.file->pMethods->xClose(one.file) == SQLITE_OK);
}

TEST_CASE("a database that could not be cut for want of space can be read") {
  OneFile one(SQLITE_OPEN_MAIN_DB);
  CHECK(one.write("abc", 0) == SQLITE_OK);
  CHECK(one.sync() == SQLITE_OK);
  CHECK(one.write("defg", 3) == SQLITE_OK);
  one.disk.fail_at(1, Fault::kFull);
  CHECK(one.file->pMethods->xTruncate(one.file, 5) == SQLITE_FULL);  // of which the checkpoint hears
  char read[3];
  CHECK(one.file->pMethods->xRead(one.file, read, 3, 0) == SQLITE_OK);
  CHECK(std::string(read, 3) == "abc");
  CHECK(one.file->pMethods->xClose(one.file) == SQLITE_OK);
}

// Two of 20,000 seeds never got over a full disk: a failure that was to be told again by the next read, write
// or sync was met first by the size that SQLite asks for before each of them, every time anew.
TEST_CASE("the size of a file counts what is gathered, and writes nothing that could fail") {
  OneFile one;
  CHECK(one.write("abc", 0) == SQLITE_OK);
  CHECK(one.sync() == SQLITE_OK);
  CHECK(one.write("defg", 3) == SQLITE_OK);
  one.disk.fail_at(1, Fault::kFull);
  sqlite3_int64 size = 0;
  CHECK(one.file->pMethods->xFileSize(one.file, &size) == SQLITE_OK);
  CHECK(size == 7);
  CHECK(one.sync() == SQLITE_FULL);
  CHECK(one.file->pMethods->xFileSize(one.file, &size) == SQLITE_OK);
  CHECK(size == 3);
  CHECK(one.file->pMethods->xClose(one.file) == SQLITE_OK);
}

TEST_CASE("what was written since the last sync is synced before it is much") {
  OneFile one;
  const std::string page(400, 'p');
  for (int i = 0; i < 2; ++i) CHECK(one.write(page, 400 * i) == SQLITE_OK);
  CHECK(one.write("elsewhere", 8000) == SQLITE_OK);  // so that the two are written
  CHECK(one.disk.operations() == 1);
  CHECK(one.write(page, 800) == SQLITE_OK);
  CHECK(one.write("elsewhere", 9000) == SQLITE_OK);  // now there are 1,209 bytes, and they are synced
  CHECK(one.disk.operations() == 4);
  CHECK(one.sync() == SQLITE_OK);
  CHECK(one.write(page, 1200) == SQLITE_OK);
  CHECK(one.sync() == SQLITE_OK);  // once
  CHECK(one.disk.operations() == 8);
  CHECK(one.file->pMethods->xClose(one.file) == SQLITE_OK);
}

TEST_CASE("a write-ahead log that may not grow meets a full disk, and is written over all the same") {
  OneFile one;
  one.gathering.ask_before_growing([] { return false; });
  const std::string much(2000, 'p');
  CHECK(one.write(much, 0) == SQLITE_OK);
  CHECK(one.write("elsewhere", 8000) == SQLITE_FULL);  // so that it is written
  CHECK(one.write(much, 0) == SQLITE_OK);
  CHECK(one.write("elsewhere", 8000) == SQLITE_OK);
  CHECK(one.file->pMethods->xClose(one.file) == SQLITE_OK);
}

TEST_CASE("an early sync that fails fails the write that needed it") {
  OneFile one;
  CHECK(one.write(std::string(2000, 'p'), 0) == SQLITE_OK);
  one.disk.fail_at(2, Fault::kIoError);
  CHECK(one.write("elsewhere", 8000) != SQLITE_OK);
  one.disk.forget_fault();
  CHECK(one.file->pMethods->xClose(one.file) == SQLITE_OK);
}

TEST_CASE("a file that is cut to the size that it has is left alone") {
  OneFile one;
  CHECK(one.write("abc", 0) == SQLITE_OK);
  CHECK(one.sync() == SQLITE_OK);
  one.disk.fail_at(0, Fault::kNone);
  CHECK(one.file->pMethods->xTruncate(one.file, 3) == SQLITE_OK);
  CHECK(one.disk.operations() == 0);
  CHECK(one.file->pMethods->xTruncate(one.file, 2) == SQLITE_OK);
  CHECK(one.disk.operations() == 1);
  CHECK(one.file->pMethods->xClose(one.file) == SQLITE_OK);
}
