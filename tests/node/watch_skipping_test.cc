#include <string>
#include <vector>

#include "node/history/past_index.h"
#include "tests/catch.h"
#include "tests/node/watched_machine.h"

namespace holdfast::node {
namespace {

/// The history on disk has two changes of "/quiet" and a deletion of "/quiet/gone" among 6,000 other changes.
struct LongHistory : WatchedMachine {
  LongHistory() {
    index.start();
    put("/quiet/gone");
    for (const char letter : {'a', 'b'}) {
      put_others();
      put("/quiet", std::string(1000, letter));
    }
    remove("/quiet/gone");
    put_others();
    write_checkpoint();
  }
  void put_others() {
    for (int i = 0; i < 2000; ++i) put("/busy/" + std::to_string(i % 10), std::string(1000, 'v'));
  }

  /// Returns: the number of packs that were read.
  int resume(const std::string& prefix) {
    int packs = 0;
    const WatchId watch = indexed.open_config({config::KeyRange::prefix(prefix), Revision(3), true}, sink);
    while (indexed.position(watch) <= machine.revision()) {
      for (; !checkpoints.reads.empty(); ++packs) checkpoints.answer_reads();
      ConfigBatch batch = indexed.take_config(watch, 1 << 20);
      changes.insert(changes.end(), batch.changes.begin(), batch.changes.end());
      error = batch.ended;
      if (error) break;
    }
    return packs;
  }

  PastIndex index{machine, checkpoints, loop};
  WatchHub indexed{machine, checkpoints, loop, {}, &index};
  std::vector<config::Change> changes;
  std::optional<Error> error;
};

TEST_CASE_METHOD(LongHistory, "a resumed watch reads only the packs and the large values of its own keys") {
  CHECK(resume("/other") == 0);
  CHECK(resume("/quiet") <= 3);
  REQUIRE(changes.size() == 3);
  CHECK(changes[0].value() == std::string(1000, 'a'));
  CHECK(changes[1].value() == std::string(1000, 'b'));
  CHECK(changes[1].before.value() == changes[0].value());
  CHECK_FALSE(changes[2].is_put());
  CHECK(checkpoints.value_reads == 3);
}

TEST_CASE_METHOD(LongHistory, "a resumed watch skips nothing while the index is being loaded") {
  index.start();
  const auto loading = std::exchange(checkpoints.reads, {});
  CHECK(resume("/quiet") > 30);
  CHECK(changes.size() == 3);
}

TEST_CASE_METHOD(LongHistory, "a watch gets the changes before a damaged large value, and then an error") {
  std::erase_if(checkpoints.values, [](const auto& value) { return value.second.view().front() == 'b'; });
  resume("/quiet");
  CHECK(changes.size() == 1);
  CHECK(error.value().code == Errc::kCorrupt);
}

}  // namespace
}  // namespace holdfast::node
