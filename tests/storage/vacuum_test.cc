#include "storage/sqlite/vacuum.h"

#include "storage/checkpoint/checkpoint_database.h"
#include "storage/log/log_database.h"
#include "tests/catch.h"
#include "tests/storage/history_pack.h"
#include "tests/storage/log_entries.h"
#include "tests/storage/most_file_bytes.h"
#include "tests/temporary_directory.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

const std::vector<TableDescription> kTables = {
    {"keys", {{"key", ColumnType::kText}, {"value", ColumnType::kBytes}}, 1},
    {"epochs", {{"revision", ColumnType::kInteger}, {"epoch", ColumnType::kInteger}}, 1, 5},
};

struct Events final : LogSink {
  void write(LogLevel, std::string_view event, std::initializer_list<LogField>) override {
    events.emplace_back(event);
  }
  std::vector<std::string> events;
};

/// A directory whose checkpoint holds a megabyte of what it had sixty of.
struct Member {
  explicit Member(bool is_of_new_level) : directory(*DataDirectory::open(path.path())) {
    LogDatabase log(directory->log());
    log.load();
    data_id = log.set_identity({ClusterId(1), MemberId(1), "n1", "", {}}).data_id;
    log.begin();
    log.write(hard_state(1, 1), entries(1, 9, 1));
    log.commit();
    CheckpointDatabase checkpoint(directory->checkpoint(""), kTables, data_id);
    for (std::uint64_t n = 1; n <= 60; ++n)
      checkpoint.write({}, {history_pack(n, n, std::string(1 << 20, 'h'))});
    if (is_of_new_level) checkpoint.write({{1, false, {std::int64_t{1}, std::int64_t{1}}}}, {});
    checkpoint.commit(Index(5));
    while (checkpoint.drop_history(Revision(60), 1 << 20)) {
    }
    checkpoint.checkpoint_wal(WalCheckpoint::kTruncate);
  }
  std::uintmax_t checkpoint_bytes() const { return std::filesystem::file_size(path.file("state.db")); }
  Result<void> vacuum() { return storage::vacuum(*directory, kTables, logging); }
  void check_whole() {
    LogDatabase log(directory->log());
    CHECK(log.load().entries == entries(1, 9, 1));
    CheckpointDatabase checkpoint(directory->checkpoint(""), kTables, data_id);
    CHECK(checkpoint.state().applied == Index(5));
    CHECK(checkpoint.read_history(Revision(1), 1 << 30).size() == 1);
  }

  TemporaryDirectory path;
  std::unique_ptr<DataDirectory> directory;
  std::string data_id;
  Events logging;
};

}  // namespace

TEST_CASE(
    "a vacuum makes files as small as what they hold, and converts what the first release does not read") {
  const bool is_of_new_level = GENERATE(false, true);
  Member member(is_of_new_level);
  CHECK(member.checkpoint_bytes() > 60'000'000);
  REQUIRE(member.vacuum());
  CHECK(member.checkpoint_bytes() < 1'200'000);
  CHECK(member.logging.events == std::vector<std::string>{"vacuuming", "vacuumed"});
  member.check_whole();
  {
    CheckpointDatabase checkpoint(member.directory->checkpoint(""), kTables, member.data_id);
    CHECK(checkpoint.space().can_shrink == is_of_new_level);
  }
  // With the option left in place, the next start has nothing to do.
  REQUIRE(member.vacuum());
  CHECK(member.logging.events.size() == 2);
}

TEST_CASE("a vacuum of a directory without a member does nothing") {
  TemporaryDirectory path;
  const auto directory = *DataDirectory::open(path.path());
  Events logging;
  REQUIRE(vacuum(*directory, kTables, logging));
  CHECK_FALSE(std::filesystem::exists(path.file("log.db")));
}

TEST_CASE("a vacuum that has no room says how much it needs, and leaves the files as they were") {
  Member member(true);
  const std::uintmax_t before = member.checkpoint_bytes();
  {
    const MostFileBytes most(600'000);
    const Result<void> done = member.vacuum();
    REQUIRE_FALSE(done);
    CHECK(done.error().code == Errc::kStorage);
    CHECK(done.error().message.find("needs 2 MB of free space") != std::string::npos);
  }
  CHECK(member.checkpoint_bytes() == before);
  CHECK_FALSE(std::filesystem::exists(member.path.file(kVacuumedFile)));
  member.check_whole();
}
