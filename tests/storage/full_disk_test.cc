#include <deque>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/file_names.h"
#include "storage/files.h"
#include "storage/log/log_store.h"
#include "storage/space_watch.h"
#include "storage/sqlite/pragmas.h"
#include "storage/sqlite/sqlite.h"
#include "tests/catch.h"
#include "tests/storage/by_hand.h"
#include "tests/storage/checkpoint_by_hand.h"
#include "tests/storage/fake_loop.h"
#include "tests/storage/fault_vfs.h"
#include "tests/storage/faulty_files.h"
#include "tests/storage/history_pack.h"
#include "tests/storage/log_entries.h"
#include "tests/storage/most_file_bytes.h"
#include "tests/storage/reopenings.h"
#include "tests/storage/watched_disk.h"
#include "tests/temporary_directory.h"

using namespace holdfast;
using namespace holdfast::storage;
using raft::DiskSpace;

namespace {

std::vector<raft::Entry> large(std::uint64_t index, std::size_t bytes) {
  std::vector<raft::Entry> one = entries(index, index, 1);
  one.front().payload = Blob(std::string(bytes, 'x'));
  return one;
}

}  // namespace

TEST_CASE("space is low below the threshold and enough again a quarter above it") {
  Watched here(1);
  here.disk.set_capacity(1'000'000);
  here.watch(100'000, 0);
  const auto look_with_free = [&](std::uint64_t bytes) {
    here.disk.set_capacity(bytes);
    here.space->look();
    here.loop.run_ready();
  };
  look_with_free(100'000);
  CHECK(here.told.empty());
  look_with_free(99'999);
  look_with_free(50'000);
  REQUIRE(here.told.size() == 1);
  CHECK(here.told.back() == node::Space{DiskSpace::kLow, 99'999, 100'000});
  look_with_free(124'999);
  CHECK(here.told.size() == 1);
  look_with_free(125'000);
  REQUIRE(here.told.size() == 2);
  CHECK(here.told.back() == node::Space{DiskSpace::kEnough, 125'000, 100'000});
}

TEST_CASE(
    "space is held back where there is room, given up in two steps, and taken over by the next process") {
  Watched here(1);
  here.disk.set_capacity(10'000'000);
  here.watch(100'000, 64'000);
  here.space->look();
  CHECK(here.disk.contents(kBallastFile).size() == 16'000);
  CHECK(here.disk.contents(kReserveFile).size() == 48'000);
  here.watch(100'000, 64'000);
  CHECK(here.space->give_up_all());
  here.loop.run_ready();
  CHECK(here.left() == DiskSpace::kReserve);
  CHECK(here.holds_back(kBallastFile));
  CHECK_FALSE(here.holds_back(kReserveFile));
  CHECK_FALSE(here.space->give_up_reserve());  // the ballast is not for everybody
  CHECK(here.space->give_up_all());
  here.loop.run_ready();
  CHECK(here.left() == DiskSpace::kNone);
  CHECK_FALSE(here.holds_back(kBallastFile));
  CHECK_FALSE(here.space->give_up_all());

  const auto look_with_free = [&](std::uint64_t bytes) {
    here.disk.set_capacity(here.disk.used_bytes() + bytes);
    here.space->look();
    here.loop.run_ready();
    return here.left();
  };
  CHECK(look_with_free(31'000) == DiskSpace::kNone);
  CHECK(look_with_free(32'000) == DiskSpace::kReserve);  // what was given up last is held back first
  CHECK(look_with_free(95'000) == DiskSpace::kReserve);
  CHECK(look_with_free(96'000) == DiskSpace::kLow);
  CHECK(look_with_free(125'000) == DiskSpace::kEnough);
  CHECK(here.holds_back(kReserveFile));
  CHECK(here.space->give_up_reserve());
  CHECK(look_with_free(125'000) == DiskSpace::kLow);  // the reserve takes a part of it
}

TEST_CASE("holding space back is not what makes it low") {
  Watched here(1);
  here.disk.set_capacity(10'000'000);
  here.watch(100'000, 64'000);
  here.disk.set_capacity(140'000);
  here.space->look();
  here.loop.run_ready();
  CHECK(here.told.empty());
  CHECK(here.disk.names().empty());
}

TEST_CASE("a quota that is used up is noticed although much seems to be free") {
  Watched here(1);
  here.disk.set_capacity(100'000);
  here.disk.make_it_a_quota();
  here.watch(10'000, 4'000);
  here.space->look();
  CHECK(here.holds_back(kReserveFile));
  CHECK(here.space->give_up_all());
  here.disk.take_what_is_free();
  here.space->look();
  here.loop.run_ready();
  CHECK(here.left() == DiskSpace::kReserve);
  // So does the next process.
  here.told.clear();
  here.watch(10'000, 4'000);
  here.space->look();
  here.loop.run_ready();
  CHECK(here.left() == DiskSpace::kReserve);
  here.disk.set_taken(0);
  here.space->look();
  here.loop.run_ready();
  CHECK(here.left() == DiskSpace::kEnough);
}

TEST_CASE("a log that met a full disk goes on where it was and loses and acknowledges nothing") {
  const bool quota = GENERATE(false, true);
  std::uint64_t operations = 0;
  const auto live = [&](std::uint64_t k) {
    Watched here(k + 1);
    if (quota) here.disk.make_it_a_quota();
    here.watch(1000, 1000);
    std::uint64_t durable = 0;
    {
      auto log = *SqliteLogStore::open(here.log_options());
      here.disk.fail_at(k, Fault::kFull);
      log->start();
      const auto write = [&](std::optional<raft::HardState> state, std::vector<raft::Entry> list) {
        bool done = false;
        const std::uint64_t last = list.back().index.value();
        log->write(state, std::move(list), [&] { done = true; });
        here.loop.run_until([&] { return done; });
        REQUIRE(here.loop.fatal().empty());
        durable = last;
      };
      write(hard_state(1, 1), entries(1, 6, 1));
      write(hard_state(2, 1), entries(4, 9, 2));  // replaces a tail
      log->compact(Index(3), Term(1), {{{MemberId(1), "n1", "a:1"}}, {}, {}});
      write(std::nullopt, large(10, 20'000));
      log->stop();
    }
    operations = here.disk.operations();
    INFO("full at operation " << k);
    CHECK(here.loop.fatal().empty());
    here.disk.fail_at(0, Fault::kNone);
    count_reopening();
    auto log = SqliteLogStore::open(here.log_options());
    REQUIRE(log);
    const LogContents contents = (*log)->take_contents();
    CHECK(contents.hard_state == hard_state(2, 1));
    CHECK(contents.base_index == Index(3));
    CHECK(contents.base_membership->voters.size() == 1);
    REQUIRE(contents.entries.size() == 7);
    CHECK(contents.entries.front() == entries(4, 4, 2).front());
    CHECK(contents.entries.back() == large(10, 20'000).front());
  };
  live(1'000'000);
  const std::uint64_t all = operations;
  REQUIRE(all > 12);
  for (std::uint64_t k = 1; k <= all; ++k) live(k);
}

TEST_CASE("a log without any space acknowledges nothing until there is some") {
  Watched here(4);
  here.disk.set_capacity(8'000'000);
  here.watch(200'000, 100'000);
  here.space->look();  // holds space back
  auto log = *SqliteLogStore::open(here.log_options());
  log->start();
  std::uint64_t durable = 0;
  std::uint64_t issued = 0;
  const auto write = [&](std::size_t bytes) {
    ++issued;
    log->write(std::nullopt, large(issued, bytes), [&durable, index = issued] { durable = index; });
  };
  write(5000);
  here.loop.run_until([&] { return durable == issued; });
  here.disk.take_what_is_free();
  // What is still to be written finds room in what was held back; the node is told of it.
  const auto write_until = [&](DiskSpace left) {
    while (here.left() != left) {
      write(5000);
      here.loop.run_until([&] { return durable == issued; });
      REQUIRE(durable == issued);
    }
  };
  write_until(DiskSpace::kReserve);
  CHECK_FALSE(here.holds_back(kReserveFile));
  CHECK(here.holds_back(kBallastFile));
  write_until(DiskSpace::kNone);
  CHECK_FALSE(here.holds_back(kBallastFile));
  const std::uint64_t with_ballast = issued;
  here.disk.take_what_is_free();  // what is left of the ballast
  for (int i = 0; i < 8; ++i) write(500'000);
  log->stop();
  here.loop.run_ready();
  CHECK(durable == with_ballast);
  CHECK(here.loop.fatal().empty());
  log.reset();
  here.disk.set_capacity(0);
  auto again = SqliteLogStore::open(here.log_options());
  REQUIRE(again);
  CHECK((*again)->take_contents().entries.size() >= durable);
}

TEST_CASE("a log that waits for space goes on by itself once there is some") {
  Watched here(4);
  here.disk.set_capacity(8'000'000);
  here.watch(100'000, 0);
  auto log = *SqliteLogStore::open(here.log_options());
  log->start();
  here.disk.take_what_is_free();
  std::uint64_t durable = 0;
  log->write(hard_state(1, 1), large(1, 30'000), [&] { durable = 1; });
  log->write(std::nullopt, large(2, 30'000), [&] { durable = 2; });
  here.loop.run_until([&] { return here.left() == DiskSpace::kNone; });
  CHECK(durable == 0);
  here.disk.set_capacity(16'000'000);
  here.loop.run_until([&] { return durable == 2 && here.left() == DiskSpace::kEnough; });
  CHECK(here.loop.fatal().empty());
}

TEST_CASE("a full disk does not keep the log from a checkpoint, which makes room in its write-ahead log") {
  FaultyDisk disk(1);
  const FaultVfs vfs(disk);
  const Location location{"log.db", vfs.name()};
  disk.set_capacity(10'000'000);
  LogDatabase log(location);
  log.load();
  const auto append = [&log](std::uint64_t index) {
    log.begin();
    log.write(std::nullopt, entries(index, index, 1));
    log.commit();
  };
  append(1);
  log.checkpoint_wal(WalCheckpoint::kPassive);
  // All into one page, stored anew each time.
  for (std::uint64_t index = 2; index <= 50; ++index) append(index);
  disk.take_what_is_free();
  CHECK_THROWS_AS(append(51), DiskFull);
  log.rollback();
  log.checkpoint_wal(WalCheckpoint::kPassive);
  append(51);
  CHECK(log.wal_bytes() < 10 * kLogPageBytes);
}

// Every commit adds whole pages to the write-ahead log, which filled the disk long before a WAL checkpoint
// was due. The database file could then not grow, so the write-ahead log could not be reused.
TEST_CASE("the write-ahead log does not take the space that its WAL checkpoint needs") {
  Watched here(4);
  here.disk.set_capacity(80 * kMiB);
  here.watch(kMiB, 0);
  ByHand* hand = nullptr;
  LogStoreOptions options = here.log_options();
  options.runner = [&] { return std::make_unique<ByHand>(hand); };
  auto log = *SqliteLogStore::open(std::move(options));
  log->start();
  here.disk.set_capacity(here.disk.used_bytes() + kMiB / 2);
  here.space->look();
  std::uint64_t durable = 0;
  for (std::uint64_t index = 1; index <= 500; ++index) {
    log->write(std::nullopt, large(index, 200), [&durable, index] { durable = index; });
    hand->turn();
    here.loop.run_ready();
  }
  CHECK(durable == 500);
  CHECK(here.left() == DiskSpace::kLow);
  log->stop();
}

TEST_CASE("a checkpoint that met a full disk is written again, and history is read meanwhile") {
  Watched here(4);
  here.disk.set_capacity(400'000);
  here.watch(1000, 0);
  auto opened = SqliteCheckpointStore::open(here.checkpoint_options());
  if (!opened) FAIL(opened.error().message);
  auto checkpoints = *std::move(opened);
  checkpoints->start();
  bool first = false;
  checkpoints->write({{0, false, {std::string("a"), Blob("1")}}}, {history_pack(1, 1, "one")});
  checkpoints->commit(Index(1), [&] { first = true; });
  here.loop.run_until([&] { return first; });
  here.disk.take_what_is_free();
  bool second = false;
  for (int i = 0; i < 20; ++i) {
    checkpoints->write({{0, false, {"b" + std::to_string(i), Blob(std::string(4000, 'x'))}}}, {});
  }
  checkpoints->write({}, {history_pack(2, 2, "two")});
  checkpoints->commit(Index(2), [&] { second = true; });
  std::vector<node::HistoryRow> history;
  bool read = false;
  checkpoints->read_history(Revision(1), 1000, [&](std::vector<node::HistoryRow> rows) {
    history = std::move(rows);
    read = true;
  });
  here.loop.run_until([&] { return read; });
  CHECK(history.size() == 1);
  CHECK_FALSE(second);
  here.disk.set_capacity(0);
  here.loop.run_until([&] { return second; });
  CHECK(second);
  CHECK(here.loop.fatal().empty());
  checkpoints->stop();
  checkpoints.reset();
  auto reopened = SqliteCheckpointStore::open(here.checkpoint_options());
  if (!reopened) FAIL(reopened.error().message);
  std::size_t rows = 0;
  const auto state = (*reopened)->load([&](std::size_t, const Row&) -> Result<void> {
    ++rows;
    return {};
  });
  REQUIRE(state);
  CHECK(rows == 21);
  CHECK(state->applied == Index(2));
  CHECK(state->last_history == Revision(2));
}

TEST_CASE(
    "a checkpoint larger than the free space gives back what it took of it, and leaves the reserve to the "
    "log") {
  Watched here(4);
  here.disk.set_capacity(1'000'000);
  here.watch(1000, 25'000);
  here.space->look();  // holds space back
  ByHand* hand = nullptr;
  CheckpointStoreOptions options = here.checkpoint_options();
  options.runner = [&] { return std::make_unique<ByHand>(hand); };
  auto checkpoints = *SqliteCheckpointStore::open(std::move(options));
  checkpoints->start();
  bool durable = false;
  for (int i = 0; i < 20; ++i) {
    checkpoints->write({{0, false, {"b" + std::to_string(i), Blob(std::string(100'000, 'x'))}}}, {});
  }
  checkpoints->commit(Index(1), [&] { durable = true; });
  for (int attempt = 0; attempt < 3; ++attempt) {
    CHECK(hand->turn() == Maintenance::kPollLater);
    here.space->look();
    here.loop.run_ready();
    CHECK_FALSE(durable);
    CHECK(here.left() == DiskSpace::kLow);
    CHECK(here.disk.contents("state.db-wal").empty());
    CHECK(here.holds_back(kReserveFile));
  }
  here.disk.set_capacity(0);
  hand->turn();
  here.loop.run_ready();
  CHECK(durable);
  CHECK(here.loop.fatal().empty());
}

// A checkpoint needs its space twice: in the write-ahead log, and then in the database file. A copy into the
// file that fails halfway frees nothing. Repeating the copy used to consume every byte that the log released,
// until the member accepted no more entries and leases could not expire (simulator seed 771019272).
TEST_CASE("a checkpoint that fits only into the write-ahead log leaves the remaining space to the log") {
  CheckpointByHand store(80 * kMiB, 2 * kMiB);
  FaultyDisk& disk = store.here.disk;
  store.write({put("a", std::string(3 * kMiB, 'a'))}, 0, 0);
  store.work();
  disk.take_what_is_free();
  REQUIRE(store.here.space->give_up_reserve());
  REQUIRE(store.durable == 1);
  const std::uint64_t free_bytes = disk.free_bytes();
  for (int look = 0; look < 2 * kLooksUntilQuiet; ++look) store.work();
  CHECK(disk.free_bytes() == free_bytes);

  // Later checkpoints wait, because each of them would make the write-ahead log longer.
  for (int checkpoint = 0; checkpoint < 5; ++checkpoint) {
    store.write({}, 1, 20'000);
    store.work();
  }
  CHECK(disk.free_bytes() == free_bytes);
  store.here.space->look();
  store.here.loop.run_ready();
  CHECK(store.here.left() != DiskSpace::kEnough);

  disk.set_taken(0);
  disk.set_capacity(80 * kMiB);
  store.work();
  CHECK(store.durable == store.applied);
  store.rest();
  CHECK(store.wal_bytes() == 0);
  CHECK(store.history().size() == 5);
}

TEST_CASE("a checkpoint that does not fit twice is not committed, and a smaller one can take its place") {
  CheckpointByHand store(80 * kMiB);
  FaultyDisk& disk = store.here.disk;
  disk.set_capacity(disk.used_bytes() + 8 * kMiB);
  store.write({put("a", "1")}, 1, 5 * kMiB);
  store.work();
  CHECK(store.checkpoints->is_stalled());
  CHECK(store.wal_bytes() == 0);

  std::vector<std::size_t> withdrawn;
  const auto withdraw = [&] {
    store.checkpoints->withdraw(
        [&](const std::vector<RowChange>& rows) { withdrawn.push_back(rows.size()); });
    store.work();
  };
  withdraw();
  CHECK(store.durable == 0);
  store.revision = 0;
  store.write({put("a", "1")}, 1, 100);
  withdraw();  // too late
  CHECK(withdrawn == std::vector<std::size_t>{1});
  CHECK(store.durable == 2);
  store.restart();
  CHECK(store.history().at(0).changes.size() == 100);
}

TEST_CASE("the priority of a checkpoint decides how much of the log's space it may use") {
  using Priority = node::CheckpointStore::Priority;
  const Priority priority = GENERATE(Priority::kLow, Priority::kNormal, Priority::kHigh);
  const std::uint64_t free_bytes = GENERATE(0U, 400'000U);
  CheckpointByHand store(80 * kMiB, 2 * kMiB);
  store.rest();
  store.here.disk.set_capacity(store.here.disk.used_bytes() + free_bytes);
  store.checkpoints->set_priority(priority);
  store.write({}, 1, 50'000);
  store.work();
  store.here.space->look();
  store.work();
  CHECK((store.durable == 1) == (priority >= (free_bytes > 0 ? Priority::kNormal : Priority::kHigh)));
}

TEST_CASE("a checkpoint that barely fits twice returns the space of its write-ahead log immediately") {
  CheckpointByHand store(80 * kMiB);
  FaultyDisk& disk = store.here.disk;
  disk.set_capacity(disk.used_bytes() + 11 * kMiB);
  store.write({put("a", std::string(5 * kMiB, 'a'))}, 0, 0);
  store.work();
  REQUIRE(store.file_bytes() > 5 * kMiB);
  CHECK(disk.free_bytes() > 5 * kMiB);
}

// SQLite writes to read: pages of the open checkpoint that do not fit into memory, or that are asked for.
TEST_CASE("history is read wherever a checkpoint meets a full disk") {
  const bool quota = GENERATE(false, true);
  std::uint64_t operations = 0;
  const auto live = [&](std::uint64_t k) {
    Watched here(k + 1);
    if (quota) here.disk.make_it_a_quota();
    here.watch(1000, 0);
    ByHand* hand = nullptr;
    CheckpointStoreOptions options = here.checkpoint_options();
    options.runner = [&] { return std::make_unique<ByHand>(hand); };
    options.wal_checkpoint_bytes = 20'000;
    auto checkpoints = *SqliteCheckpointStore::open(std::move(options));
    checkpoints->start();
    here.disk.fail_at(k, Fault::kFull);
    std::uint64_t durable = 0;
    for (std::uint64_t i = 1; i <= 6; ++i) {
      checkpoints->write({{0, false, {std::string("a"), Blob(std::string(10'000 * i, 'x'))}}},
                         {history_pack(i, i, "one")});
      checkpoints->commit(Index(i), [&durable, i] { durable = i; });
      const std::uint64_t before = durable;
      std::size_t rows = 0;
      checkpoints->read_history(Revision(1), 1'000'000,
                                [&rows](const std::vector<node::HistoryRow>& read) { rows = read.size(); });
      hand->turn();
      here.loop.run_ready();
      INFO("full at operation " << k << ", checkpoint " << i);
      REQUIRE(here.loop.fatal().empty());
      CHECK(rows >= before);
    }
    operations = here.disk.operations();
    hand->turn();
    here.loop.run_ready();
    CHECK(durable == 6);
    checkpoints->stop();
  };
  live(1'000'000);
  const std::uint64_t all = operations;
  REQUIRE(all > 12);
  for (std::uint64_t k = 1; k <= all; ++k) live(k);
}

TEST_CASE("a busy log on a full disk returns far more space than is free") {
  Watched here(6);
  here.disk.set_capacity(80 * kMiB);
  here.watch(2 * kMiB, 0);
  ByHand* hand = nullptr;
  LogStoreOptions options = here.log_options();
  options.runner = [&] { return std::make_unique<ByHand>(hand); };
  options.wal_checkpoint_bytes = 100'000;
  options.unwatched_bytes = 0;
  auto log = *SqliteLogStore::open(std::move(options));
  log->start();
  std::uint64_t index = 0;
  const auto write = [&](int count, std::size_t bytes) {
    for (int i = 0; i < count; ++i) {
      log->write(std::nullopt, large(++index, bytes), {});
      hand->turn();
    }
  };
  write(1300, 3000);
  here.disk.set_capacity(here.disk.used_bytes() + 1'500'000);
  log->compact(Index(index), Term(1), {{{MemberId(1), "n1", "a:1"}}, {}, {}});
  write(30, 10);
  CHECK(here.disk.free_bytes() > 5 * kMiB);
  log->stop();
  log.reset();
  CHECK((*SqliteLogStore::open(here.log_options()))->take_contents().entries.size() == 30);
}

TEST_CASE("a log that nothing was written to for some seconds gives back the space that it does not need") {
  Watched here(6);
  here.watch(1000, 1000);
  ByHand* hand = nullptr;
  LogStoreOptions options = here.log_options();
  options.runner = [&] { return std::make_unique<ByHand>(hand); };
  options.shrink_from_bytes = 100'000;
  auto log = *SqliteLogStore::open(std::move(options));
  log->start();
  const auto size = [&] {
    return here.disk.contents("log.db").size() + here.disk.contents("log.db-wal").size();
  };
  for (std::uint64_t i = 1; i <= 20; ++i) {
    log->write(std::nullopt, large(i, 50'000), {});
    hand->turn();
  }
  REQUIRE(size() > 1'000'000);
  const auto look_some_times = [&] {
    for (int i = 0; i < 10; ++i) CHECK(hand->turn() == Maintenance::kPollLater);
  };
  look_some_times();
  CHECK(size() > 1'000'000);  // all of it is needed

  log->compact(Index(19), Term(1), {{{MemberId(1), "n1", "a:1"}}, {}, {}});
  while (hand->turn() == Maintenance::kMoreNow) {
  }
  CHECK(size() > 1'000'000);  // it may soon be written to again
  look_some_times();
  CHECK(size() < 200'000);
  log->write(std::nullopt, large(21, 10'000), {});
  log->stop();
  log.reset();
  CHECK((*SqliteLogStore::open(here.log_options()))->take_contents().entries.size() == 2);
}

// Moving the write-ahead log into the database can take the last free bytes, and locks allow no quiet time.
TEST_CASE("a busy log on a full disk shrinks within the space of its write-ahead log") {
  Watched here(6);
  here.disk.set_capacity(10'000'000);
  here.watch(500'000, 0);
  ByHand* hand = nullptr;
  LogStoreOptions options = here.log_options();
  options.runner = [&] { return std::make_unique<ByHand>(hand); };
  options.shrink_from_bytes = 100'000;
  options.unwatched_bytes = 1;
  auto log = *SqliteLogStore::open(std::move(options));
  log->start();
  std::uint64_t index = 0;
  const auto write = [&](std::size_t bytes) {
    log->write(std::nullopt, large(++index, bytes), {});
    while (hand->turn() == Maintenance::kMoreNow) {
    }
  };
  while (index < 100 && here.disk.contents("log.db").size() < 900'000) write(50'000);
  REQUIRE(here.disk.contents("log.db-wal").size() > 900'000);

  here.disk.set_capacity(here.disk.used_bytes() + 100'000);
  log->compact(Index(index), Term(1), {{{MemberId(1), "n1", "a:1"}}, {}, {}});
  for (int i = 0; i < 3; ++i) write(10);
  CHECK(here.disk.used_bytes() < 300'000);
  log->stop();
  log.reset();
  CHECK((*SqliteLogStore::open(here.log_options()))->take_contents().entries.size() == 3);
}

TEST_CASE(
    "a log that keeps being written to looks at the disk after so many bytes, one at rest in every turn") {
  Watched here(7);
  here.disk.set_capacity(10'000'000);
  here.watch(200'000, 0);
  ByHand* hand = nullptr;
  LogStoreOptions options = here.log_options();
  options.runner = [&] { return std::make_unique<ByHand>(hand); };
  options.unwatched_bytes = 5000;
  auto log = *SqliteLogStore::open(std::move(options));
  log->start();
  std::uint64_t index = 0;
  const auto told_after_writing = [&](std::size_t bytes) {
    log->write(std::nullopt, large(++index, bytes), {});
    hand->turn();
    here.loop.run_ready();
    return here.told.size();
  };
  CHECK(told_after_writing(10) == 0);  // the first look of all
  here.disk.set_capacity(here.disk.contents("log.db").size() + here.disk.contents("log.db-wal").size() +
                         150'000);
  CHECK(told_after_writing(2000) == 0);
  CHECK(told_after_writing(2000) == 0);
  CHECK(told_after_writing(2000) == 1);
  here.disk.set_capacity(0);
  CHECK(told_after_writing(10) == 1);
  hand->turn();
  here.loop.run_ready();
  REQUIRE(here.told.size() == 2);
  CHECK(here.left() == DiskSpace::kEnough);
  here.space->report_full();  // as a checkpoint's thread does: that waits for no bytes
  CHECK(told_after_writing(10) == 3);
  CHECK(told_after_writing(6000) == 3);  // there is space, but not for the checkpoint
  here.space->report_room();
  CHECK(told_after_writing(6000) == 4);
  log->stop();
}

TEST_CASE("real files that may grow no further are a full disk, and can be read") {
  const TemporaryDirectory directory;
  Connection connection(directory.file("a.db"), "");
  apply_pragmas(connection, kPageBytes);
  connection.execute("CREATE TABLE t (a INTEGER PRIMARY KEY, b)");
  SystemFiles files;
  const auto file = files.create(directory.file("b"));
  {
    const MostFileBytes most(1 << 20);
    CHECK_THROWS_AS(connection.execute("INSERT INTO t (b) VALUES (zeroblob(2000000))"), DiskFull);
    CHECK(connection.query("SELECT count(*) FROM t") == "0");
    CHECK_THROWS_AS(file->write(1 << 20, "x"), DiskFull);
  }
  connection.execute("INSERT INTO t (b) VALUES (zeroblob(2000000))");
  CHECK(connection.query("SELECT count(*) FROM t") == "1");
}
