#include "node/watch/config_watchers.h"
#include "tests/catch.h"
#include "tests/node/watched_machine.h"

/// Watchers whose place is compacted, each in another state. None passes over anything in silence.
namespace holdfast::node {
namespace {

struct Compacted : WatchedMachine {
  /// The watch ends, without another change.
  void check_over(WatchId watch) {
    loop.run();
    CHECK(sink.told > 0);
    const ConfigBatch batch = take(watch);
    CHECK(batch.changes.empty());
    REQUIRE(batch.ended);
    CHECK(batch.ended->code == Errc::kCompacted);
    CHECK(batch.ended->revision == machine.first_watchable());
  }
};

}  // namespace

TEST_CASE_METHOD(Compacted, "a watch begins where the history does, and not below") {
  put_some(10);
  compact(5);
  check_over(open(4));
  CHECK(take(open(5)).changes.size() == 7);
}

TEST_CASE_METHOD(Compacted, "a watch from below is over whatever is still in memory or in the checkpoint") {
  put_some(5);
  write_checkpoint();
  put_some(5);
  compact(8);
  CHECK(machine.history().first_in_memory() == Revision(7));
  check_over(open(1));
  check_over(open(7));
  CHECK(checkpoints.reads.empty());
}

TEST_CASE_METHOD(Compacted, "one that was told of changes in memory, and takes them too late") {
  put_some(10);
  const WatchId watch = open(1);
  compact(5);
  check_over(watch);
}

TEST_CASE_METHOD(Compacted, "one that has taken a part of what is in memory") {
  put_some(10);
  const WatchId watch = open(1);
  CHECK(take(watch, 1).changes.size() == 1);
  compact(5);
  check_over(watch);
}

TEST_CASE_METHOD(Compacted, "one that waits for the checkpoint") {
  put_some(10);
  write_checkpoint();
  put_some(1);
  const WatchId watch = open(1);
  REQUIRE(checkpoints.reads.size() == 1);
  compact(5);
  answer_reads();
  check_over(watch);
}

TEST_CASE_METHOD(Compacted, "one that has read a part of the checkpoint gets that, and then its end") {
  for (int i = 0; i < 5; ++i) put("/a", std::string(30'000, 'v'));  // as much as is read at a time
  write_checkpoint();
  put_some(5);
  write_checkpoint();
  put_some(1);
  const WatchId watch = open(1);
  answer_reads();
  compact(8);
  const ConfigBatch batch = take(watch);
  CHECK(batch.changes.size() == 5);
  CHECK(batch.next == Revision(7));
  CHECK_FALSE(batch.ended);
  check_over(watch);
}

TEST_CASE_METHOD(Compacted, "one that follows gets what is queued for it, and what comes") {
  const WatchId watch = open(2);
  put_some(10);
  compact(11);
  put("/b");
  const ConfigBatch batch = take(watch);
  CHECK(batch.changes.size() == 11);
  CHECK_FALSE(batch.ended);
  put("/b");
  CHECK(take(watch).changes.size() == 1);
}

TEST_CASE_METHOD(Compacted, "one that followed and has fallen behind") {
  const WatchId watch = open(2);
  for (int i = 0; i < 3; ++i) put("/a", std::string(Bounds().watch_queue_bytes / 2, 'v'));
  compact(3);
  check_over(watch);
}

TEST_CASE_METHOD(Compacted, "one that wants to hear of its progress hears of it before it has to resume") {
  ConfigWatchOptions options{config::KeyRange::prefix("/quiet/"), Revision(2)};
  const WatchId never_asked = open(options);
  options.progress = std::chrono::hours(1);
  const WatchId quiet = open(options);
  put_some(5);
  CHECK(hub.due() > loop.now());
  compact(7);
  REQUIRE(hub.due() <= loop.now());
  hub.run();
  loop.run();
  CHECK(sink.told == 1);
  const ConfigBatch batch = take(quiet);
  CHECK(batch.progress);
  CHECK(batch.next == Revision(7));
  CHECK_FALSE(take(never_asked).progress);
  // Its place is there.
  compact(7);
  CHECK(hub.due() > loop.now());
}

TEST_CASE_METHOD(Compacted, "a watch that resumes just after a compaction reads the changes in memory") {
  apply(state::BeginEpoch{1});
  put_some(5);
  compact(7);
  ConfigWatchOptions options{config::KeyRange::prefix("/"), Revision(4)};
  options.resumes = true;
  CHECK(take_all(open(options)).size() == 3);
  hub.run();
  CHECK(take_all(open(options)).size() == 3);
  SECTION("unlike a new watch") { options.resumes = false; }
  SECTION("until the grace period ends") { loop.pass(ConfigWatchers::kResumeGrace); }
  SECTION("until the changes leave memory") { write_checkpoint(); }
  SECTION("until the next compaction") {
    put_some(1);
    compact(8);
    hub.run();
  }
  check_over(open(options));
}

namespace {

/// Watches of the key "/k", which is put at revision 2.
struct OneKey : Compacted {
  OneKey() {
    apply(state::BeginEpoch{1});
    put("/k", "1");
  }
  WatchId open_one(std::uint64_t from, bool previous = false) {
    ConfigWatchOptions options{config::KeyRange::one("/k"), Revision(from)};
    options.previous = previous;
    return open(std::move(options));
  }
  /// "put 2", "delete".
  std::vector<std::string> told(WatchId watch) {
    std::vector<std::string> all;
    for (const config::Change& change : take_all(watch)) {
      all.push_back(change.is_put() ? "put " + std::string(change.value()) : "delete");
    }
    return all;
  }
  using Told = std::vector<std::string>;
};

}  // namespace

TEST_CASE_METHOD(OneKey, "a watch of a key that has not changed goes on, with whatever comes") {
  put_some(5);
  compact(8);
  const WatchId watch = open_one(3);
  CHECK(told(watch).empty());
  CHECK(hub.position(watch) == Revision(8));
  put("/k", "2");
  remove("/k");
  CHECK(told(watch) == Told{"put 2", "delete"});
  check_over(open({config::KeyRange::prefix("/k"), Revision(3)}));
}

TEST_CASE_METHOD(OneKey, "a watch that stands at the key's last change is told of it") {
  put_some(5);
  compact(8);
  CHECK(told(open_one(2)) == Told{"put 1"});
  CHECK(told(open_one(2, true)) == Told{"put 1"});
  check_over(open_one(1));
  put("/k", "2");
  put_some(1);
  compact(10);
  CHECK(told(open_one(8)) == Told{"put 2"});
  // What it replaced is gone.
  check_over(open_one(8, true));
  check_over(open_one(7));
}

TEST_CASE_METHOD(OneKey,
                 "a key that was changed after the history began was not changed before, if it says so") {
  put_some(5);
  put("/k", "2");  // 8
  remove("/k");
  compact(8);
  CHECK(told(open_one(3)) == Told{"put 2", "delete"});
  CHECK(told(open_one(3, true)) == Told{"put 2", "delete"});
  compact(9);
  check_over(open_one(3));
  CHECK(told(open_one(9)) == Told{"delete"});
}

TEST_CASE_METHOD(OneKey, "a watch of a key that was deleted is over, also if it is there again") {
  remove("/k");
  put_some(5);
  compact(9);
  check_over(open_one(3));
  check_over(open_one(4));
  put("/k", "2");
  check_over(open_one(4));
}

TEST_CASE_METHOD(OneKey, "a watch that needs no history goes on while the checkpoint is read for it") {
  put_some(5);
  write_checkpoint();
  put_some(1);
  const WatchId watch = open_one(3);
  REQUIRE(checkpoints.reads.size() == 1);
  compact(9);
  CHECK(hub.take_config(watch, 1).changes.empty());
  CHECK(hub.position(watch) == Revision(9));
  put("/k", "2");
  answer_reads();
  CHECK(take(watch).changes.size() == 1);
  CHECK(take(watch).changes.empty());
}

}  // namespace holdfast::node
