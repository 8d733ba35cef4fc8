#include <algorithm>
#include <set>

#include "storage/data_directory.h"
#include "storage/sqlite/failure.h"
#include "tests/catch.h"
#include "tests/temporary_directory.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

/// The system's files, until the process ends, after so many changes.
class EndingFiles final : public Files {
 public:
  explicit EndingFiles(int changes) : left_(changes) {}

  std::unique_ptr<File> create(const std::string& path) override { return change().create(path); }
  std::unique_ptr<File> open(const std::string& path) override { return files_.open(path); }
  std::vector<std::string> list(const std::string& directory) override { return files_.list(directory); }
  void rename(const std::string& from, const std::string& to) override { change().rename(from, to); }
  void remove(const std::string& path) override { change().remove(path); }
  void make_directory(const std::string& path) override { change().make_directory(path); }
  void link(const std::string& path, const std::string& target) override { change().link(path, target); }
  std::string link_target(const std::string& path) override { return files_.link_target(path); }
  void sync_directory(const std::string& directory) override { files_.sync_directory(directory); }
  std::uint64_t total_bytes(const std::string& directory) override { return files_.total_bytes(directory); }
  std::uint64_t free_bytes(const std::string& directory) override { return files_.free_bytes(directory); }

 private:
  Files& change() {
    if (left_-- == 0) throw StorageFailure(Errc::kStorage, "the process has ended");
    return files_;
  }

  SystemFiles files_;
  int left_;
};

using Names = std::set<std::string>;

Names names_in(const std::string& directory) {
  const std::vector<std::string> names = SystemFiles().list(directory);
  return {names.begin(), names.end()};
}

const Names kOld = {"log.db", "log.db-wal", "image-7.db", "state.db", "unusable"};

void write_old_data(const TemporaryDirectory& directory) {
  for (const std::string& name : kOld) SystemFiles().create(directory.file(name));
  SystemFiles().create(directory.file("notes.txt"));
}

}  // namespace

TEST_CASE("databases are set aside inside their directory, each time under a name of its own") {
  const TemporaryDirectory directory;
  for (const char* name : {"set-aside", "set-aside-2", "set-aside-3"}) {
    write_old_data(directory);
    const auto opened = DataDirectory::open(directory.path());
    REQUIRE(opened);
    CHECK((*opened)->set_databases_aside().value() == directory.path() / name);
    CHECK(names_in(directory.file(name)) == kOld);
  }
  CHECK(names_in(directory.path()) == Names{"lock", "notes.txt", "set-aside", "set-aside-2", "set-aside-3"});
}

TEST_CASE("a start finishes what a process had begun to set aside, wherever it ended") {
  int changes = 0;
  for (bool done = false; !done; ++changes) {
    const TemporaryDirectory directory;
    write_old_data(directory);
    EndingFiles ending(changes);
    try {
      set_databases_aside(ending, directory.path());
      done = true;
    } catch (const StorageFailure&) {
    }
    INFO("it ended before change " << changes + 1);
    REQUIRE(DataDirectory::open(directory.path()));
    if (changes == 0) {
      CHECK(names_in(directory.path()).count("log.db") == 1);  // not begun: everything is where it was
      continue;
    }
    CHECK(names_in(directory.path()) == Names{"lock", "notes.txt", "set-aside"});
    CHECK(names_in(directory.file("set-aside")) == kOld);
  }
  CHECK(changes > static_cast<int>(kOld.size()) + 2);
}
