#include "node/history/past_reads.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "state/command.h"
#include "tests/catch.h"
#include "tests/node/fake_world.h"
#include "tests/state/rows_of_checkpoint.h"

namespace holdfast::node {
namespace {

using config::KeyRange;
using Keys = std::vector<std::string>;

struct Past {
  Past() { REQUIRE(apply(state::RaiseFeatureLevel{state::kSupportedLevel})); }

  state::Reply apply(const state::Operation& operation, WallTime time = WallTime(1)) {
    auto reply =
        machine.apply(machine.applied().next(), *state::encode({{}, ClusterTime(0), operation, time})).reply;
    past.index().run();
    return reply;
  }
  /// Returns: its revision.
  Revision put(const std::string& key, const std::string& value, WallTime time = WallTime(1)) {
    return std::get<state::Done>(*apply(config::Put{key, Blob(value), {}, {}}, time)).revision;
  }
  void remove(const KeyRange& range) { REQUIRE(apply(config::Delete{range, {}})); }

  /// All changes up to now are in the checkpoint, and none is in memory.
  void write_checkpoint() {
    state::rows_of_checkpoint(machine);
    for (auto packs = machine.take_history(1); !packs.empty(); packs = machine.take_history(1)) {
      for (auto& pack : packs) {
        checkpoints.write({}, {{pack.first, pack.last,
                                [&pack] { return state::encode_history(pack.changes); }, pack.values}});
      }
    }
    checkpoints.sync();
    machine.checkpoint_durable(0);
    while (machine.trim_history()) {
    }
  }
  void finish() {
    for (loop.run(); !checkpoints.reads.empty(); loop.run()) checkpoints.answer_reads();
  }

  Result<PastPage> read(const KeyRange& range, Revision at, std::size_t most = 100, bool counts = true) {
    Result<PastPage> answer = fail(Errc::kUnknown, "no answer");
    const auto reading = past.read(PastRange{range, at, most, 1 << 20, counts},
                                   [&answer](Result<PastPage> page) { answer = std::move(page); });
    finish();
    return answer;
  }
  Keys values(const KeyRange& range, Revision at) {
    const auto page = read(range, at);
    REQUIRE(page);
    Keys found;
    for (const config::KeyValue& key : page->keys) {
      found.push_back(std::string(key.key()) + "=" + std::string(key.value()));
    }
    CHECK(page->count == found.size());
    return found;
  }

  FakeLoop loop;
  FakeCheckpoints checkpoints;
  state::Machine machine;
  PastReads past{machine, checkpoints, loop};
};

const KeyRange kAll = KeyRange::prefix("");

}  // namespace

TEST_CASE_METHOD(Past, "a revision is read from memory, from the history on the disk, and from both") {
  const Revision first = put("a", "1");
  put("b", "1");
  const Revision second = put("a", "2");
  const bool on_disk = GENERATE(false, true);
  if (on_disk) write_checkpoint();
  remove(KeyRange::one("b"));
  const Revision last = put("a", "3");
  CHECK(values(kAll, first) == Keys{"a=1"});
  CHECK(values(kAll, second) == Keys{"a=2", "b=1"});
  CHECK(values(kAll, last) == Keys{"a=3"});
  CHECK(values(kAll, first.previous()).empty());
  CHECK(read(kAll, last.next()).error().code == Errc::kFutureRevision);
}

TEST_CASE_METHOD(Past, "a page says whether there are more keys, and how many there were") {
  for (char key = 'a'; key <= 'e'; ++key) put(std::string(1, key), "old");
  const Revision at = machine.revision();
  for (char key = 'a'; key <= 'h'; ++key) put(std::string(1, key), "new");
  remove(KeyRange::one("b"));
  const bool on_disk = GENERATE(false, true);
  if (on_disk) write_checkpoint();
  const auto page = read(kAll, at, 2);
  REQUIRE(page);
  CHECK(page->keys.size() == 2);
  CHECK(page->more);
  CHECK(page->count == 5);
  const auto rest = read({"c", ""}, at, 3);
  REQUIRE(rest);
  CHECK(rest->keys.size() == 3);
  CHECK_FALSE(rest->more);
  CHECK(read(kAll, at, 0)->count == 5);
}

TEST_CASE_METHOD(Past, "after a start reads of the past wait until the history was looked through") {
  const Revision first = put("a", "1");
  put("a", "2");
  put("b", "1");
  remove(KeyRange::one("b"));
  write_checkpoint();
  past.index().start();
  Keys told;
  const auto reading = past.read(PastRange{kAll, first, 10, 1000, false}, [&told](Result<PastPage> page) {
    REQUIRE(page);
    for (const config::KeyValue& key : page->keys) told.emplace_back(key.value());
  });
  CHECK(told.empty());
  CHECK(values(kAll, machine.revision()) == Keys{"a=2"});  // which needs none of it
  finish();
  CHECK(told == Keys{"1"});
}

TEST_CASE_METHOD(Past, "what is compacted is refused, but for those who have begun to read it") {
  for (char key = 'a'; key <= 'e'; ++key) put(std::string(1, key), "old");
  const Revision at = machine.revision();
  const Revision later = put("a", "new");
  put("b", "new");
  REQUIRE(read(kAll, at, 2)->more);
  REQUIRE(apply(state::CompactHistory{later.next()}));
  CHECK(read(kAll, at.previous()).error().code == Errc::kCompacted);
  CHECK(read(kAll, at.previous()).error().revision == later.next());
  CHECK(past.index().needed() == at.next());
  CHECK(values({"b", ""}, at) == Keys{"b=old", "c=old", "d=old", "e=old"});
  loop.pass(PastIndex::kPinned + milliseconds(1));
  past.index().run();
  CHECK(read({"b", ""}, at).error().code == Errc::kCompacted);
  CHECK(past.index().needed() == later.next());
  CHECK(values(kAll, later.next()).size() == 5);
}

TEST_CASE_METHOD(Past, "limited reads keep a compacted revision readable for a bounded time") {
  put("a", "secret");
  const Revision at = put("b", "secret");
  const Revision later = put("a", "replaced");
  write_checkpoint();
  const auto read_one_key = [&] {
    std::optional<Result<PastPage>> result;
    const auto reading = past.read(PastRange{kAll, at, 1, 1000, false},
                                   [&result](Result<PastPage> page) { result = std::move(page); });
    finish();
    return result.value();
  };
  REQUIRE(read_one_key().value().more);
  REQUIRE(apply(state::CompactHistory{later.next()}));
  constexpr Duration kStep = PastIndex::kPinned / 2;
  for (Duration passed = kStep; passed < PastIndex::kLongestPin; passed += kStep) {
    loop.pass(kStep);
    past.index().run();
    REQUIRE(read_one_key());
  }
  loop.pass(kStep);
  CHECK(read_one_key().error().code == Errc::kCompacted);
  past.index().run();
  CHECK(past.index().needed() == later.next());
}

TEST_CASE_METHOD(Past, "a read whose changes are compacted away meanwhile is told so") {
  const Revision at = put("a", "1");
  const Revision later = put("a", "2");
  write_checkpoint();
  Errc told = Errc::kUnknown;
  const auto reading = past.read(PastRange{kAll, at, 10, 1000, false},
                                 [&told](const Result<PastPage>& page) { told = page.error().code; });
  REQUIRE(checkpoints.reads.size() == 1);
  REQUIRE(apply(state::CompactHistory{later.next()}));
  checkpoints.history.clear();
  finish();
  CHECK(told == Errc::kCompacted);
}

TEST_CASE_METHOD(Past, "past changes come newest first, with what they replaced") {
  put("a", "1");
  put("b", "1");
  const Revision second = put("a", "2");
  write_checkpoint();
  remove(KeyRange::one("a"));
  const auto read_changes = [this](Revision before, std::size_t most) {
    ChangesPage answer;
    const auto reading =
        past.read(PastChanges{KeyRange::one("a"), before, most, 1000}, [&answer](Result<ChangesPage> page) {
          REQUIRE(page);
          answer = std::move(*page);
        });
    finish();
    return answer;
  };
  const ChangesPage all = read_changes({}, 10);
  REQUIRE(all.changes.size() == 3);
  CHECK_FALSE(all.more);
  CHECK_FALSE(all.changes[0].is_put());
  CHECK(all.changes[0].before.value() == "2");
  CHECK(all.changes[1].value() == "2");
  CHECK(all.changes[1].before.value() == "1");
  CHECK_FALSE(all.changes[2].before);
  const ChangesPage some = read_changes(second.next(), 1);
  REQUIRE(some.changes.size() == 1);
  CHECK(some.changes[0].value() == "2");
  CHECK(some.more);
}

// The list contained the second write, but not the first.
TEST_CASE_METHOD(Past, "writes during a long search leave no gap in the past changes") {
  for (int i = 0; i < 5000; ++i) put("k" + std::to_string(i), "old");
  const Revision newest = machine.revision();
  ChangesPage page;
  const auto reading = past.read(PastChanges{{"k", ""}, {}, 3, 1000},
                                 [&page](Result<ChangesPage> read) { page = *std::move(read); });
  put("k0", "already visited");
  put("k999", "not yet visited");
  finish();
  REQUIRE(page.changes.size() == 3);
  for (std::size_t i = 0; i < 3; ++i) CHECK(page.changes[i].revision().value() == newest.value() - i);
}

TEST_CASE_METHOD(Past, "the pages of a folded list count every change of the period once") {
  const Revision before_period = put("busy", "0");
  put("setting", "1");
  for (int i = 1; i <= 150; ++i) put("busy", "v", WallTime(i + 1));
  write_checkpoint();
  // The subfolder lies between the keys of the crowded folder.
  for (int i = 0; i < 1000; ++i) put("crowd/" + std::to_string(i), "v", WallTime(200));
  put("crowd/5/own", "v", WallTime(200));
  put("hidden", "v", WallTime(200));
  remove(KeyRange::one("busy"));
  const Folding folding{machine.revision(), ""};

  Keys listed;
  PastChanges wanted{.range = {"a", "d"},
                     .before = {},
                     .most = 1,
                     .most_bytes = 1000,
                     .first = before_period.next(),
                     .further_ranges = {{"s", ""}},
                     .folding = folding};
  for (bool has_more = true; has_more;) {
    ChangesPage page;
    const auto reading = past.read(wanted, [&page](Result<ChangesPage> read) { page = *std::move(read); });
    finish();
    REQUIRE(page.changes.size() == 1);
    const FoldedChanges& folded = page.folded.at(0);
    wanted.before = page.changes[0].revision();
    wanted.after = page.changes[0].key();
    listed.push_back(wanted.after + " " + std::to_string(folded.changes) + "/" + std::to_string(folded.keys) +
                     " since " + std::to_string(folded.since.count()));
    has_more = page.more;
    put("busy", "written between two pages", WallTime(300));
  }
  CHECK(listed == Keys{"busy 1/1 since 0", "crowd/5/own 1/1 since 0", "crowd/999 1000/1000 since 200",
                       "busy 150/1 since 2", "setting 1/1 since 0"});
}

TEST_CASE_METHOD(Past, "a time leads to the newest revision that was made by then") {
  std::vector<Revision> revisions;
  for (int hour = 1; hour <= 40; ++hour) {
    revisions.push_back(put("a", std::to_string(hour), WallTime(hour * 100)));
    if (hour % 7 == 0 && hour < 30) write_checkpoint();
  }
  const auto find = [this](WallTime time) {
    Result<Revision> answer = fail(Errc::kUnknown, "no answer");
    const auto reading = past.find_revision(time, WallTime::max(),
                                            [&answer](Result<Revision> found) { answer = std::move(found); });
    finish();
    return answer;
  };
  for (int hour = 1; hour <= 40; ++hour) {
    CHECK(find(WallTime(hour * 100)) == revisions[static_cast<std::size_t>(hour - 1)]);
    CHECK(find(WallTime(hour * 100 + 99)) == revisions[static_cast<std::size_t>(hour - 1)]);
  }
  CHECK(find(WallTime(5)).error().code == Errc::kCompacted);
}

}  // namespace holdfast::node
