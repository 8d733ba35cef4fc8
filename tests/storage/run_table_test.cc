#include "storage/log/run_table.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "storage/log/log_database.h"
#include "storage/sqlite/failure.h"
#include "tests/catch.h"
#include "tests/storage/fault_vfs.h"
#include "tests/storage/log_entries.h"
#include "tests/storage/reopenings.h"
#include "tests/temporary_directory.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

struct Disk {
  FaultyDisk disk{1};
  FaultVfs vfs{disk};
  Location location{"log.db", vfs.name()};

  /// Between two starts of a member.
  std::string query(const char* sql) {
    Connection connection(location.path, location.vfs);
    connection.execute("PRAGMA locking_mode=EXCLUSIVE");
    return connection.query(sql);
  }
};

raft::Member member(std::uint64_t id, const std::string& data_id, std::uint64_t run,
                    bool rolled_back = false) {
  return {MemberId(id), "n" + std::to_string(id), "a:1", data_id, raft::RunId(run), rolled_back};
}

/// A log whose base is an entry with that membership.
void write_base(const Location& location, const raft::Membership& at_base) {
  LogDatabase log(location);
  const LogContents contents = log.load();
  const Index next =
      contents.entries.empty() ? contents.base_index.next() : contents.entries.back().index.next();
  log.begin();
  log.write(hard_state(1, 1), entries(next.value(), next.value(), 1));
  log.compact(next, Term(1), at_base);
  log.commit();
}

}  // namespace

TEST_CASE("a directory remembers its newest starts, in order, and where the last one was") {
  Disk disk;
  std::vector<raft::RunId> runs;
  for (std::size_t start = 1; start <= kMostRuns + 2; ++start) {
    LogDatabase log(disk.location);
    const std::vector<raft::RunId> found = log.add_run({"0.0.0.0:" + std::to_string(start), "n1:1"});
    REQUIRE(found.size() == std::min(start, kMostRuns));
    if (!runs.empty()) CHECK(found[found.size() - 2] == runs.back());
    CHECK(found.back());
    CHECK(log.last_addresses() == MemberAddresses{"0.0.0.0:" + std::to_string(start), "n1:1"});
    runs = found;
  }
  CHECK(disk.query("SELECT count(*) FROM starts") == std::to_string(kMostRuns));
}

TEST_CASE("the start that the log has on record is always among those that others are told") {
  Disk disk;
  LogDatabase log(disk.location);
  log.add_run({"a:1", "b:1"});
  const raft::RunId on_record = log.add_run({"a:1", "b:1"}).back();
  std::vector<raft::RunId> runs;
  for (std::size_t start = 0; start < raft::kMostRunsTold + 5; ++start)
    runs = log.add_run({"a:1", "b:1"}, on_record);
  CHECK(runs.size() == raft::kMostRunsTold + 1);
  CHECK(runs[runs.size() - raft::kMostRunsTold] == on_record);
  CHECK(log.add_run({"a:1", "b:1"}, runs.back()).size() == runs.size() + 1);
}

TEST_CASE("a copied directory shows by the file that its log is in, at several starts") {
  const TemporaryDirectory directory;
  const auto start = [&](const char* name) {
    LogDatabase log({directory.file(name), ""});
    const bool copied = log.is_copied();
    log.add_run({"a:1", "b:1"});
    log.checkpoint_wal(WalCheckpoint::kTruncate);
    return copied;
  };
  CHECK_FALSE(start("log.db"));
  CHECK_FALSE(start("log.db"));
  std::filesystem::copy_file(directory.file("log.db"), directory.file("copy.db"));
  CHECK(start("copy.db"));
  CHECK(start("copy.db"));
  CHECK_FALSE(start("log.db"));
  for (int i = 0; i < 10; ++i) start("copy.db");
  CHECK_FALSE(start("copy.db"));
}

TEST_CASE("a start on a full disk passes for the one before") {
  Disk disk;
  LogDatabase log(disk.location);
  CHECK_FALSE(log.last_addresses());
  const std::vector<raft::RunId> before = log.add_run({"a:1", "b:1"});
  disk.disk.fail_at(1, Fault::kFull);
  CHECK(log.add_run({"a:2", "b:2"}) == before);
  CHECK(log.last_addresses() == MemberAddresses{"a:1", "b:1"});
  disk.disk.fail_at(0, Fault::kNone);
  CHECK(log.add_run({"a:3", "b:3"}).size() == 2);
}

TEST_CASE("after a power cut at any operation a directory remembers every start that it told others of") {
  const auto live = [](FaultyDisk& disk, const Location& location) {
    std::vector<raft::RunId> told;
    try {
      for (int start = 0; start < 3; ++start) {
        LogDatabase log(location);
        told = log.add_run({"a:1", "b:1"});
        if (start == 1) log.checkpoint_wal(WalCheckpoint::kPassive);
      }
    } catch (const StorageFailure&) {
    }
    return std::pair(told, disk.operations());
  };
  FaultyDisk whole(1);
  const FaultVfs whole_vfs(whole);
  const std::uint64_t operations = live(whole, {"log.db", whole_vfs.name()}).second;
  REQUIRE(operations > 12);
  for (std::uint64_t k = 1; k <= operations; ++k) {
    INFO("the power goes at operation " << k);
    FaultyDisk disk(k);
    const FaultVfs vfs(disk);
    const Location location{"log.db", vfs.name()};
    disk.fail_at(k, Fault::kPowerCut);
    const std::vector<raft::RunId> told = live(disk, location).first;
    disk.restart(Loss::kTear);
    count_reopening();
    const std::vector<raft::RunId> found = LogDatabase(location).add_run({"a:1", "b:1"});
    REQUIRE(found.size() > told.size());
    CHECK(std::equal(told.begin(), told.end(), found.begin()));
    CHECK(found.size() <= told.size() + 2);  // this one, and the one that was under way
  }
}

TEST_CASE("what is on record of members' starts comes back with the membership at the base") {
  Disk disk;
  const raft::Membership at_base{{member(1, "one", 17), member(2, "two", 18, true)}, {}, {member(3, "", 0)}};
  write_base(disk.location, at_base);
  CHECK(LogDatabase(disk.location).load().base_membership == at_base);
  const raft::Membership later{{member(1, "one", 19)}, {member(2, "two", 18)}, {}};
  write_base(disk.location, later);
  CHECK(LogDatabase(disk.location).load().base_membership == later);
}

TEST_CASE("a log that no newer version wrote to has none of the newer tables, and needs none") {
  Disk disk;
  const raft::Membership at_base{{member(1, "one", 0)}, {}, {}};
  write_base(disk.location, at_base);
  CHECK(disk.query(
            "SELECT count(*) FROM sqlite_schema WHERE name IN ('starts', 'member_runs', 'founders')") == "0");
  CHECK(LogDatabase(disk.location).load().base_membership == at_base);
}

// The first release takes any table that it does not know for `founders`, and reads that one.
TEST_CASE("the newer tables of a log come with one that every version can read") {
  const bool starts = GENERATE(false, true);
  Disk disk;
  if (starts) {
    LogDatabase(disk.location).add_run({"a:1", "b:1"});
  } else {
    write_base(disk.location, {{member(1, "one", 17)}, {}, {}});
  }
  CHECK(disk.query("SELECT count(*) FROM founders") == "0");
}

TEST_CASE("the record of a member whose data another version has replaced meanwhile does not count") {
  Disk disk;
  write_base(disk.location, {{member(1, "one", 17), member(2, "two", 18)}, {}, {}});
  {
    Connection connection(disk.location.path, disk.location.vfs);
    connection.execute("PRAGMA locking_mode=EXCLUSIVE");
    raft::Membership other{{member(1, "one", 0), member(2, "another", 0)}, {}, {}};
    read_member_runs(connection, other);
    CHECK(other.voters[0].run == raft::RunId(17));
    CHECK_FALSE(other.voters[1].run);
  }
}

TEST_CASE("a flipped bit in what is known of starts is damage") {
  const char* flip =
      GENERATE("UPDATE starts SET run = run + 1", "UPDATE starts SET peer_listen = 'a:9'",
               "UPDATE member_runs SET run = run + 1", "UPDATE member_runs SET rolled_back = 1");
  Disk disk;
  write_base(disk.location, {{member(1, "one", 17)}, {}, {}});
  LogDatabase(disk.location).add_run({"a:1", "b:1"});
  {
    Connection connection(disk.location.path, disk.location.vfs);
    connection.execute("PRAGMA locking_mode=EXCLUSIVE");
    connection.execute(flip);
  }
  const auto start = [&] {
    LogDatabase log(disk.location);
    log.load();
    log.last_addresses();
  };
  CHECK_THROWS_AS(start(), StorageFailure);
}
