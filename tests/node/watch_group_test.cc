#include "node/watch/watch_group.h"

#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/node/watched_machine.h"

namespace holdfast::node {

namespace {

std::vector<WatchId> open_group(WatchedMachine& watched, std::size_t count, Revision from) {
  ConfigWatchOptions options{config::KeyRange::prefix("/"), from};
  options.group = std::make_shared<WatchGroup>();
  std::vector<WatchId> watches;
  while (watches.size() < count) watches.push_back(watched.open(options));
  return watches;
}

}  // namespace

TEST_CASE_METHOD(WatchedMachine, "the watches of a group take turns to read the checkpoint") {
  put_some(3);
  write_checkpoint();
  const std::vector<WatchId> watches = open_group(*this, 20, Revision(2));
  CHECK(checkpoints.reads.size() == WatchGroup::kMaxReads);
  answer_reads();
  CHECK(hub.take_config(watches[WatchGroup::kMaxReads], 1 << 20).changes.empty());

  hub.close(watches[0]);                      // it holds a read
  hub.close(watches[WatchGroup::kMaxReads]);  // it has just received that read
  hub.close(watches.back());                  // it waits
  answer_reads();
  for (std::size_t i = 1; i + 1 < watches.size(); ++i) {
    if (i != WatchGroup::kMaxReads) CHECK(take_all(watches[i]).size() == 3);
  }
}

TEST_CASE_METHOD(WatchedMachine, "the watches of a group share the limit on queued changes") {
  const std::vector<WatchId> watches = open_group(*this, 1'000, machine.revision().next());
  put("/a", std::string(200'000, 'v'));
  Held held;
  hub.count(held);
  CHECK(held.largest_watch_queue_bytes == 0);
  CHECK(take_all(watches.front()).size() == 1);
  CHECK(take_all(watches.back()).size() == 1);
}

}  // namespace holdfast::node
