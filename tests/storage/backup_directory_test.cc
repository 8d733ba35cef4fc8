#include "storage/backup/backup_directory.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/temporary_directory.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

using BackupNames = std::vector<std::string>;

constexpr const char* kBackupDataId = "0123456789abcdef0123456789abcdef";

StoredBackup backup_in(const BackupDirectory& directory, std::uint64_t made, std::uint64_t revision) {
  return {directory.file_name(made, Revision(revision)), made, Revision(revision)};
}

}  // namespace

TEST_CASE("the name of a scheduled backup contains its time, member, revision and origin") {
  const BackupDirectory directory("", "eu/node-r2", kBackupDataId, 1);
  const std::string name = directory.file_name(1'738'324'800, Revision(1234));
  CHECK(name == "holdfast-20250131T120000Z-eu_node-r2-r1234-0123456789ab.backup");
  const std::vector<StoredBackup> found = directory.own_backups({name});
  REQUIRE(found.size() == 1);
  CHECK(found[0].made == 1'738'324'800);
  CHECK(found[0].revision == Revision(1234));
}

TEST_CASE("only backups of the same data directory expire") {
  const BackupDirectory directory("", "n1", kBackupDataId, 1);
  const BackupDirectory wiped("", "n1", "ffffffffffffffff0123456789abcdef", 1);
  const std::string old = backup_in(directory, 100, 1).name;
  const StoredBackup newest = backup_in(directory, 200, 2);
  const BackupNames names = {old,          newest.name,   backup_in(wiped, 100, 1).name,
                             old + ".gz",  "keep-" + old, "holdfast-",
                             "holdfast-r", "notes.txt"};
  CHECK(directory.expired(names, newest) == BackupNames{old});
}

TEST_CASE("backups expire by revision, so a wrong clock or a rolled back disk deletes no newer data") {
  const BackupDirectory directory("", "n1", kBackupDataId, 2);
  const StoredBackup newest = backup_in(directory, 500, 30);
  const std::string future = backup_in(directory, 9000, 10).name;
  const std::string earlier = backup_in(directory, 300, 20).name;
  const BackupNames names = {future,
                             earlier,
                             backup_in(directory, 400, 20).name,
                             newest.name,
                             backup_in(directory, 100, 99).name,
                             backup_in(directory, 200, 100).name};
  CHECK(directory.expired(names, newest) == BackupNames{earlier, future});
}

TEST_CASE("a copy that fails verification is removed") {
  const TemporaryDirectory source;
  const TemporaryDirectory target;
  std::ofstream(source.file("backup")) << "not a backup";
  const BackupDirectory directory(target.path().string(), "n1", kBackupDataId, 1);
  const Result<StoredBackup> stored = directory.store(source.file("backup"), 12, "digest");
  REQUIRE_FALSE(stored);
  CHECK(stored.error().code == Errc::kCorrupt);
  CHECK(std::filesystem::is_empty(target.path()));
}

TEST_CASE("an interrupted backup is reported once, and a damaged backup does not count") {
  const TemporaryDirectory target;
  const BackupDirectory directory(target.file("backups"), "n1", kBackupDataId, 1);
  REQUIRE(directory.begin());
  std::ofstream(target.path() / "backups" / backup_in(directory, 100, 1).name) << "damaged";
  CHECK(directory.inspect(200).value().was_interrupted);
  const BackupDirectory::Contents again = directory.inspect(200).value();
  CHECK_FALSE(again.was_interrupted);
  CHECK_FALSE(again.newest_made);
}
