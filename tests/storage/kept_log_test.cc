#include <memory>
#include <string>
#include <vector>

#include "storage/log/log_store.h"
#include "tests/catch.h"
#include "tests/storage/by_hand.h"
#include "tests/storage/watched_disk.h"

namespace holdfast::storage {
namespace {

/// A log whose entries take a page for every three, and which is compacted after each write.
struct KeptLog {
  KeptLog() { here.watch(1 << 20, 0); }

  void open(std::uint64_t max_kept_bytes = 1 << 30) {
    log.reset();
    LogStoreOptions options = here.log_options();
    options.max_kept_bytes = max_kept_bytes;
    options.runner = [this] { return std::make_unique<ByHand>(hand); };
    log = *SqliteLogStore::open(std::move(options));
    log->start();
  }
  static raft::Entry entry(std::uint64_t index) {
    return {Term(1 + index / 50), Index(index), raft::EntryKind::kCommand,
            Blob("<entry " + std::to_string(index) + ">" + std::string(1200, '.'))};
  }
  void write(int batches) {
    for (; batches > 0; --batches) {
      std::vector<raft::Entry> entries;
      for (int i = 0; i < 10; ++i) entries.push_back(entry(++last));
      log->write({}, std::move(entries), {});
      log->compact(Index(last - 2), entry(last - 2).term, {{{MemberId(1), "n1", "a:1"}}, {}, {}});
      hand->turn();
    }
  }
  std::vector<raft::Entry> read(std::uint64_t first, std::size_t most_bytes = 1 << 20) {
    std::vector<raft::Entry> found;
    log->read_entries(Index(first), most_bytes,
                      [&](std::vector<raft::Entry> entries) { found = std::move(entries); });
    hand->turn();
    here.loop.run_ready();
    REQUIRE(here.loop.fatal().empty());
    for (std::size_t i = 0; i < found.size(); ++i) REQUIRE(found[i] == entry(first + i));
    return found;
  }

  Watched here{1};
  ByHand* hand = nullptr;
  std::unique_ptr<SqliteLogStore> log;
  std::uint64_t last = 0;
};

TEST_CASE_METHOD(KeptLog, "compacted entries stay readable from the kept index on, until a restart") {
  open();
  write(3);
  CHECK(read(20).empty());
  log->keep_from(Index(29));
  write(10);
  CHECK(read(29).size() == last - 28);
  CHECK(read(60, 10'000).size() <= 8);

  for (std::uint64_t first = 70; first < 80; ++first) {
    log->keep_from(Index(first));
    write(1);
    CHECK(read(first).size() == last - first + 1);
  }
  CHECK(read(60).empty());

  open();
  CHECK(log->take_contents().entries.size() == 2);
  CHECK(read(100).empty());
}

TEST_CASE_METHOD(KeptLog, "the kept entries give way to their limit and to a disk that fills up") {
  SECTION("the limit") { open(400'000); }
  SECTION("the disk") {
    here.disk.set_capacity(5 << 20);
    open();
  }
  log->keep_from(Index(1));
  write(10);
  CHECK_FALSE(read(1).empty());
  write(400);
  CHECK(read(1).empty());
  CHECK(here.told.empty());
}

TEST_CASE_METHOD(KeptLog, "a damaged kept entry is not returned, and the log stays writable") {
  open();
  log->keep_from(Index(1));
  write(200);
  here.disk.flip_bit("log.db", here.disk.contents("log.db").rfind("<entry 5>") + 20, 0);
  CHECK(read(4).empty());
  write(1);
  CHECK(read(last).size() == 1);
}

}  // namespace
}  // namespace holdfast::storage
