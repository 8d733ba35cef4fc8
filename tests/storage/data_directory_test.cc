#include "storage/data_directory.h"

#include <sys/fsuid.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "tests/catch.h"
#include "tests/skip.h"
#include "tests/temporary_directory.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

constexpr unsigned kNobody = 65534;

/// Opens `path` as somebody without rights, on this thread only: tests may run as root, whom permissions do
/// not stop.
std::string refusal_for_nobody(const std::filesystem::path& path) {
  const bool root = geteuid() == 0;
  if (root) setfsuid(kNobody);
  const auto directory = DataDirectory::open(path);
  if (root) setfsuid(0);
  return directory ? std::string() : directory.error().message;
}

/// Each line as its event and its fields.
class Lines final : public LogSink {
 public:
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    std::string& line = events.emplace_back(event);
    for (const LogField& field : fields) line += " " + field.value;
  }
  std::vector<std::string> events;
};

bool holds(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("a data directory is created with its parents and names its databases") {
  TemporaryDirectory temporary;
  const auto directory = DataDirectory::open(temporary.path() / "a" / "b" / "");
  if (!directory) FAIL(directory.error().message);
  CHECK((*directory)->path() == temporary.path() / "a" / "b");
  CHECK(std::filesystem::is_directory(temporary.path() / "a" / "b"));
  CHECK((*directory)->log().path == temporary.file("a/b/log.db"));
  CHECK((*directory)->checkpoint("").path == temporary.file("a/b/state.db"));
  CHECK((*directory)->checkpoint("image-9.db").path == temporary.file("a/b/image-9.db"));
  const auto permissions = std::filesystem::status(temporary.path() / "a" / "b").permissions();
  CHECK(permissions == std::filesystem::perms::owner_all);
}

TEST_CASE("a data directory that others could read is made private, and the log says so once") {
  TemporaryDirectory temporary;
  namespace fs = std::filesystem;
  for (const char* name : {"log.db", "log.db-wal", "image-7.db", "lock"}) {
    std::ofstream(temporary.file(name)) << "";
    fs::permissions(temporary.file(name), fs::perms(0664));
  }
  fs::create_symlink("image-7.db", temporary.file("state.db"));
  fs::create_symlink("nowhere", temporary.file("dangling"));
  fs::permissions(temporary.path(), fs::perms(0755));
  Lines log;
  REQUIRE(DataDirectory::open(temporary.path(), &log));
  CHECK(fs::status(temporary.path()).permissions() == fs::perms(0700));
  for (const char* name : {"log.db", "log.db-wal", "image-7.db", "lock"}) {
    CHECK(fs::status(temporary.file(name)).permissions() == fs::perms(0600));
  }
  REQUIRE(log.events.size() == 1);
  CHECK(log.events[0].rfind("permissions_tightened", 0) == 0);
  CHECK(holds(log.events[0], "image-7.db"));
  REQUIRE(DataDirectory::open(temporary.path(), &log));
  CHECK(log.events.size() == 1);
}

TEST_CASE("a data directory that another user owns is used as it is, with a warning") {
  SKIP_UNLESS(geteuid() == 0, "only root can act as another user");
  TemporaryDirectory temporary;
  namespace fs = std::filesystem;
  fs::permissions(temporary.path(), fs::perms(0777));
  Lines log;
  setfsuid(kNobody);
  const auto directory = DataDirectory::open(temporary.path(), &log);
  setfsuid(0);
  REQUIRE(directory);
  CHECK(fs::status(temporary.path()).permissions() == fs::perms(0777));
  REQUIRE(log.events.size() == 1);
  CHECK(log.events[0].rfind("permissions_not_tightened", 0) == 0);
}

TEST_CASE("a second user of a data directory is refused and told who has it") {
  TemporaryDirectory temporary;
  auto first = DataDirectory::open(temporary.path());
  REQUIRE(first);
  const auto second = DataDirectory::open(temporary.path());
  REQUIRE_FALSE(second);
  CHECK(second.error().code == Errc::kStorage);
  CHECK(holds(second.error().message, temporary.path().string()));
  CHECK(holds(second.error().message, "in use by another process (" + std::to_string(getpid()) + ")"));
  first->reset();
  CHECK(DataDirectory::open(temporary.path()));
}

TEST_CASE("a data directory that was marked unusable says why") {
  TemporaryDirectory temporary;
  {
    const auto directory = DataDirectory::open(temporary.path());
    REQUIRE(directory);
    CHECK((*directory)->check_usable());
    REQUIRE((*directory)->mark_unusable("its state is wrong"));
  }
  const auto directory = DataDirectory::open(temporary.path());
  REQUIRE(directory);
  const auto usable = (*directory)->check_usable();
  REQUIRE_FALSE(usable);
  CHECK(usable.error().code == Errc::kStateDiffers);
  CHECK(usable.error().message == "its state is wrong");
}

TEST_CASE("a data directory that was cleared holds no database, nor a link to one") {
  TemporaryDirectory temporary;
  for (const char* name : {"log.db", "log.db-wal", "state.db", "image-7.db", "image-7.db-wal", "notes.txt"}) {
    std::ofstream(temporary.file(name)) << name;
  }
  const auto directory = DataDirectory::open(temporary.path());
  REQUIRE(directory);
  REQUIRE((*directory)->clear());
  std::vector<std::string> names = (*directory)->files().list(temporary.path().string());
  std::sort(names.begin(), names.end());
  CHECK(names == std::vector<std::string>{"lock", "notes.txt"});
}

TEST_CASE("a data directory that cannot be used is refused with its name") {
  TemporaryDirectory temporary;
  const auto file = temporary.path() / "file";
  std::ofstream(file) << "not a directory";
  for (const auto& path : {file, file / "below"}) {
    const auto directory = DataDirectory::open(path);
    REQUIRE_FALSE(directory);
    CHECK(directory.error().code == Errc::kStorage);
    CHECK(holds(directory.error().message, path.string()));
  }
  CHECK_FALSE(DataDirectory::open(""));
}

TEST_CASE("a data directory without permission is refused with its name") {
  TemporaryDirectory temporary;
  std::filesystem::permissions(temporary.path(), std::filesystem::perms::owner_exec |
                                                     std::filesystem::perms::others_exec |
                                                     std::filesystem::perms::others_read);
  const std::string used = refusal_for_nobody(temporary.path());
  CHECK(holds(used, temporary.path().string()));
  CHECK(holds(used, "Permission denied"));
  const std::string created = refusal_for_nobody(temporary.path() / "new");
  CHECK(holds(created, "cannot be created: Permission denied"));
  std::filesystem::permissions(temporary.path(), std::filesystem::perms::owner_all);
}
