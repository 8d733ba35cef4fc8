#include "storage/watched_files.h"

#include <filesystem>

#include "storage/sqlite/database.h"
#include "storage/sqlite/failure.h"
#include "tests/catch.h"
#include "tests/temporary_directory.h"

namespace holdfast::storage {
namespace {

struct WatchedDatabase {
  WatchedDatabase() {
    std::filesystem::create_directory(data);
    open(path);
  }
  void open(const std::string& file) {
    connection = open_database({file, "", &files}, {"test", 1, 1, "CREATE TABLE a (b)"});
    watch = files.watch(file);
    REQUIRE_FALSE(files.find_loss());
  }

  TemporaryDirectory root;
  const std::string data = root.file("data");
  const std::string aside = root.file("aside");
  const std::string path = data + "/a.db";
  WatchedFiles files;
  std::unique_ptr<Connection> connection;
  std::shared_ptr<void> watch;
};

TEST_CASE_METHOD(WatchedDatabase, "a lost database, write-ahead log or directory blocks all changes") {
  const std::string lost = data + GENERATE(as<std::string>(), "/a.db", "/a.db-wal", "");
  const bool is_replaced = GENERATE(false, true);
  std::filesystem::rename(lost, aside);
  if (is_replaced) std::filesystem::copy(aside, lost);
  CHECK_THROWS_AS(files.remove(path), StorageFailure);
  CHECK(files.has_loss());
  CHECK(files.find_loss().value_or("").ends_with(is_replaced ? "was replaced" : "was deleted or moved"));

  std::filesystem::remove_all(lost);
  std::filesystem::rename(aside, lost);
  CHECK_THROWS_AS(files.create(data + "/new"), StorageFailure);
  CHECK_THROWS_AS(files.link(data + "/new", "a.db"), StorageFailure);
  CHECK_THROWS_AS(files.rename(path, data + "/new"), StorageFailure);
  CHECK(files.list(data).size() == 2);
}

TEST_CASE_METHOD(WatchedDatabase, "only a missing or different file counts as lost") {
  SECTION("the database is vacuumed") {
    connection->execute("PRAGMA auto_vacuum=INCREMENTAL; VACUUM");
    connection->checkpoint_wal(WalCheckpoint::kTruncate);
  }
  SECTION("a snapshot replaces the database") {
    open(data + "/b.db");
    files.remove(path);
  }
  SECTION("the database is a symbolic link") {
    std::filesystem::create_symlink(aside, data + "/b.db");
    open(data + "/b.db");
  }
  SECTION("a symbolic link leads to the renamed directory") {
    std::filesystem::rename(data, aside);
    std::filesystem::create_symlink(aside, data);
  }
  SECTION("stat fails for another reason") {
    std::filesystem::rename(data, aside);
    std::filesystem::create_symlink(data, data);
  }
  CHECK_FALSE(files.find_loss());
}

}  // namespace
}  // namespace holdfast::storage
