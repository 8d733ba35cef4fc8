#include "node/watch/config_watchers.h"
#include "tests/catch.h"
#include "tests/node/watched_machine.h"

/// What clients of a configuration store rely on when they watch it.
namespace holdfast::node {
namespace {

config::KeyRange everything() { return {}; }

/// "put /a=1 was 0@3", "delete /a was 1@4"
std::string describe(const config::Change& change) {
  std::string text(change.is_put() ? "put " : "delete ");
  text += change.key();
  if (change.is_put()) text += "=" + std::string(change.value());
  if (change.before) text += " was " + std::string(change.before.value());
  return text + "@" + std::to_string(change.revision().value());
}

std::vector<std::string> described(const std::vector<config::Change>& changes) {
  std::vector<std::string> all;
  for (const config::Change& change : changes) all.push_back(describe(change));
  return all;
}

using Described = std::vector<std::string>;

ConfigWatchOptions with_previous(std::uint64_t from) {
  ConfigWatchOptions options{everything(), Revision(from)};
  options.previous = true;
  return options;
}

}  // namespace

TEST_CASE_METHOD(WatchedMachine,
                 "a change comes with what it replaced, now and from the past, if that is asked") {
  const WatchId live = open(with_previous(2));
  const WatchId without = open(2);
  put("/a", "1");
  put("/a", "2");
  remove("/a");
  const Described expected{"put /a=1@2", "put /a=2 was 1@3", "delete /a was 2@4"};
  CHECK(described(take_all(live)) == expected);
  CHECK(described(take_all(without)) == Described{"put /a=1@2", "put /a=2@3", "delete /a@4"});
  CHECK(described(take_all(open(with_previous(1)))) == expected);  // from memory

  write_checkpoint();
  CHECK(machine.history().first_in_memory() > Revision(4));
  CHECK(described(take_all(open(with_previous(1)))) == expected);
  CHECK(described(take_all(open(3))) == Described{"put /a=2@3", "delete /a@4"});
  // The value before the first revision that is kept is still known.
  compact(3);
  CHECK(described(take_all(open(with_previous(3)))) == Described{"put /a=2 was 1@3", "delete /a was 2@4"});
}

TEST_CASE_METHOD(WatchedMachine, "a watch ends before a change of which is not known what it replaced") {
  put("/a", "1");
  put("/a", "2");
  put("/b", "1");
  write_checkpoint();
  // As a version wrote it that did not keep that.
  for (auto& [first, row] : checkpoints.history) {
    auto changes = state::decode_history(row.changes);
    REQUIRE(changes);
    for (config::Change& change : *changes) change.before = {};
    row.changes = state::encode_history(*changes);
  }
  const WatchId watch = open(with_previous(2));
  answer_reads();
  const ConfigBatch batch = take(watch);
  CHECK(described(batch.changes) == Described{"put /a=1@2"});
  REQUIRE(batch.ended);
  CHECK(batch.ended->code == Errc::kCompacted);
  CHECK(batch.ended->revision > Revision(3));
  CHECK(take_all(open(2)).size() == 3);
}

TEST_CASE_METHOD(WatchedMachine, "puts or deletions are left out, and the watch comes as far without them") {
  ConfigWatchOptions no_puts{everything(), Revision(2)};
  no_puts.no_puts = true;
  ConfigWatchOptions no_deletes{everything(), Revision(2)};
  no_deletes.no_deletes = true;
  enum class From { kNow, kMemory, kCheckpoint };
  const From from = GENERATE(From::kNow, From::kMemory, From::kCheckpoint);
  std::vector<WatchId> watches;
  if (from == From::kNow) watches = {open(no_puts), open(no_deletes)};
  put("/a");
  remove("/a");
  put("/a");
  if (from == From::kCheckpoint) write_checkpoint();
  if (from != From::kNow) watches = {open(no_puts), open(no_deletes)};
  CHECK(described(take_all(watches[0])) == Described{"delete /a@3"});
  CHECK(described(take_all(watches[1])) == Described{"put /a=v@2", "put /a=v@4"});
  for (const WatchId watch : watches) CHECK(hub.position(watch) == machine.revision().next());
}

TEST_CASE_METHOD(WatchedMachine, "a watch from a future revision is told nothing before it") {
  const WatchId watch = open(5);
  for (int i = 0; i < 3; ++i) {
    put("/a");
    CHECK(take(watch).changes.empty());
    CHECK(hub.position(watch) == Revision(5));
  }
  put("/a");
  CHECK(described(take_all(watch)) == Described{"put /a=v@5"});
}

TEST_CASE_METHOD(WatchedMachine, "a revision with very many changes is read in steps, and taken whole") {
  constexpr std::size_t kKeys = 3 * ConfigWatchers::kScanSlice;
  const bool memory_lets_go = GENERATE(false, true);  // of the revision that is being read
  for (std::size_t i = 0; i < kKeys; ++i) put("/k/" + std::to_string(i));
  const Revision last = machine.revision();
  put("/a");
  remove("/k/");
  put("/a");
  const WatchId watch = open({{"/a", "/k/2"}, last.next()});  // wants 1,112 of the deletions
  loop.run();
  std::vector<std::size_t> sizes;
  while (hub.position(watch) <= machine.revision()) {
    if (sizes.size() == 2 && memory_lets_go) write_checkpoint();
    const ConfigBatch batch = take(watch, 1);
    if (!batch.changes.empty()) CHECK(batch.changes.back().revision() < batch.next);
    sizes.push_back(batch.changes.size());
    REQUIRE(sizes.size() < 20);
  }
  CHECK(sizes.size() > 3);
  std::erase(sizes, 0);
  CHECK(sizes == std::vector<std::size_t>{1, 1112, 1});
}

TEST_CASE_METHOD(WatchedMachine, "those who watch all fall behind within a revision of very many changes") {
  constexpr std::size_t kKeys = 10'000;
  for (std::size_t i = 0; i < kKeys; ++i) put("/k/" + std::to_string(i));
  const std::uint64_t next = machine.revision().value() + 1;
  std::vector<WatchId> all;
  for (int i = 0; i < 10; ++i) all.push_back(open(next));
  const WatchId one = open({config::KeyRange::one("/k/9999"), Revision(next)});
  remove("/k/");
  Held held;
  hub.count(held);
  CHECK(held.largest_watch_queue_bytes < 1000);  // of the one
  CHECK(take(one).changes.size() == 1);
  for (const WatchId watch : all) CHECK(take_all(watch).size() == kKeys);
}

TEST_CASE("what changes replaced is held and counted only for those who want it") {
  config::Change change(config::KeyValue::put("/a", "new", {}),
                        config::KeyValue::put("/a", std::string(10'000, 'v'), {}));
  WatchQueue without, with;
  without.add(change, false);
  with.add(change, true);
  CHECK(without.bytes() < 1000);
  CHECK(with.bytes() > 10'000);
  CHECK_FALSE(without.take(Revision(1), 1)[0].before);
  CHECK(with.take(Revision(1), 1)[0].before);
  CHECK(with.bytes() == 0);
}

TEST_CASE_METHOD(WatchedMachine, "the position of a watch never passes what it has still to take") {
  const WatchId watch = open(2);
  CHECK(hub.position(watch) == Revision(2));
  put("/a");
  put("/a");
  CHECK(hub.position(watch) == Revision(2));
  CHECK(take(watch, 1).next == Revision(3));
  CHECK(hub.position(watch) == Revision(3));
  CHECK(take(watch, 1).next == Revision(4));
  CHECK(hub.position(watch) == machine.revision().next());
  // One that begins in the past has come as far as it has read.
  const WatchId late = open(2);
  CHECK(hub.position(late) == Revision(2));
}

TEST_CASE_METHOD(WatchedMachine, "a watch without a change for long is told how far it has come") {
  using std::chrono::seconds;
  ConfigWatchOptions options{config::KeyRange::one("/a"), Revision(2)};
  options.progress = seconds(5);
  const auto pass = [this](Duration time) {
    loop.pass(time);
    if (hub.due() <= loop.now()) hub.run();
    loop.run();
  };
  const WatchId busy = open(options);
  const WatchId quiet = open(options);
  options.from = Revision(100);
  const WatchId future = open(options);
  take_all(busy);
  take_all(quiet);
  sink.told = 0;
  pass(seconds(3));
  CHECK(sink.told == 0);
  put("/a");
  take(busy);
  take(quiet);
  put("/other");
  pass(seconds(3));  // it was told something 3 s ago
  CHECK_FALSE(take(busy).progress);
  pass(seconds(1));
  put("/a");
  take(busy);
  pass(seconds(2));
  CHECK_FALSE(take(busy).progress);

  // What comes before it is taken takes its place.
  const ConfigBatch change = take(quiet);
  CHECK(change.changes.size() == 1);
  CHECK_FALSE(change.progress);
  pass(seconds(6));
  const ConfigBatch progress = take(quiet);
  CHECK(progress.changes.empty());
  CHECK(progress.progress);
  CHECK(progress.next == machine.revision().next());
  CHECK_FALSE(take(quiet).progress);
  CHECK_FALSE(take(future).progress);
  hub.close(quiet);
  hub.close(future);
  hub.close(busy);
  CHECK(hub.due() == kNever);
}

}  // namespace holdfast::node
