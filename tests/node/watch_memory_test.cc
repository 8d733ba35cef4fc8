#include <algorithm>
#include <string>
#include <vector>

#include "node/watch/config_watchers.h"
#include "tests/catch.h"
#include "tests/node/watched_machine.h"

namespace holdfast::node {

TEST_CASE_METHOD(WatchedMachine, "no changes from the checkpoint wait for a watcher that stops taking") {
  const std::size_t value_bytes = GENERATE(500U, 100'000U, 1'000'000U);
  const std::size_t puts = 3 + 3 * kWatchBatchBytes / value_bytes;
  for (std::size_t i = 0; i < puts; ++i) put("/a", std::string(value_bytes, 'v'));
  write_checkpoint();
  const WatchId watch = open(2);
  answer_reads();
  loop.run();
  const std::size_t taken = hub.take_config(watch, kWatchBatchBytes).changes.size();
  CHECK(taken > 0);
  CHECK(checkpoints.reads.empty());

  sink.told = 0;
  loop.run();
  CHECK(sink.told == 1);
  CHECK(hub.take_config(watch, kWatchBatchBytes).changes.empty());
  CHECK(checkpoints.reads.size() == 1);
  CHECK(taken + take_all(watch).size() == puts);
}

TEST_CASE_METHOD(WatchedMachine, "watchers share a large result of the checkpoint until they take it") {
  put("/a", std::string(1'000'000, 'a'));
  put("/a", std::string(1'000'000, 'b'));
  write_checkpoint();
  const WatchId first = open(2), other = open(3), second = open(2);
  answer_reads();
  const config::Change a = take(first).changes.at(0);
  CHECK(a.value().front() == 'a');
  CHECK(take(other).changes.at(0).value().front() == 'b');
  CHECK((take(second).changes.at(0).value().data() == a.value().data()));

  const WatchId later = open(2);
  answer_reads();
  CHECK((take(later).changes.at(0).value().data() != a.value().data()));
}

TEST_CASE_METHOD(WatchedMachine, "the store gets a few reads at a time, and none for closed watches") {
  constexpr std::size_t kMaxReads = ConfigWatchers::kMaxStoreReads;
  put("/a", "1");
  write_checkpoint();
  std::vector<WatchId> watches;
  for (std::size_t i = 0; i < 3 * kMaxReads; ++i) watches.push_back(open(2));
  CHECK(checkpoints.reads.size() == kMaxReads);

  // The reads in progress belong to closed watches, and the last watch must still get its read.
  for (std::size_t i = 0; i + 1 < watches.size(); ++i) hub.close(watches[i]);
  std::size_t reads_of_pack = 0;
  for (; !checkpoints.reads.empty(); checkpoints.answer_reads())
    reads_of_pack +=
        std::ranges::count(checkpoints.reads, Revision(2), [](auto& read) { return read.first; });
  CHECK(reads_of_pack == kMaxReads + 1);
  CHECK(take(watches.back()).changes.size() == 1);
}

}  // namespace holdfast::node
