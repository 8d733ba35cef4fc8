#include "storage/checkpoint/checkpoint_maintenance.h"

#include <algorithm>

#include "storage/file_names.h"
#include "tests/catch.h"
#include "tests/storage/checkpoint_by_hand.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

std::string auto_vacuum(CheckpointByHand& store) {
  Connection connection("state.db", store.here.vfs.name());
  hold_exclusively(connection);
  return connection.query("PRAGMA auto_vacuum");
}

}  // namespace

TEST_CASE(
    "a checkpoint becomes one that can shrink with its first row that the first release does not read") {
  CheckpointByHand store;
  store.write({put("a", "1")}, 1, 100);
  store.work();
  store.restart();
  store.checkpoints->stop();
  store.checkpoints.reset();
  CHECK(auto_vacuum(store) == "0");
  store.open();
  // The checkpoint that brings it is large already, and comes in slices.
  store.checkpoints->write({put("b", "2"), put("c", std::string(30 * kMiB, 'c'))}, {});
  store.work();
  store.checkpoints->write({kEpoch}, {});
  store.write({put("d", "4")}, 1, 100);
  store.work();
  CHECK(store.durable == 2);
  store.checkpoints->stop();
  store.checkpoints.reset();
  CHECK(auto_vacuum(store) == "2");
  store.open();
  CHECK(store.checkpoints->rows() == 5);
  CHECK(store.history().size() == 2);
}

TEST_CASE("a large checkpoint that the first release wrote stays as it is") {
  CheckpointByHand store;
  store.write({}, 200, 200'000);
  store.work();
  store.write({kEpoch}, 1, 100);
  store.work();
  store.checkpoints->drop_history(Revision(20));
  store.work();
  store.rest();
  CHECK(store.checkpoints->use().unused > 3 * kMiB);
  store.checkpoints->stop();
  store.checkpoints.reset();
  CHECK(auto_vacuum(store) == "0");
  store.open();
  CHECK(store.history().size() == 182);
}

TEST_CASE("the space of history that was removed is given back, slice by slice") {
  const std::uint64_t left = GENERATE(900, 400, 11);  // packs: moved, rewritten, and hardly any
  CheckpointByHand store;
  store.write({kEpoch, put("a", "1")}, 0, 0);
  for (int checkpoint = 0; checkpoint < 40; ++checkpoint) {
    store.write({}, 40, 60'000);
    store.work();
  }
  CHECK(store.file_bytes() > 96'000'000);
  CHECK(store.checkpoints->use().history > 96'000'000);
  store.checkpoints->drop_history(Revision(1601 - left));
  // The removal first waits for another large checkpoint to carry it.
  CHECK(store.work() + store.work() == 2);
  CHECK(store.work() > 5);
  // Checkpoints would use it again.
  CHECK(store.checkpoints->use().unused < 17 * kMiB + store.wal_bytes());
  store.rest();
  CHECK(store.file_bytes() < left * 66'000 + 2 * kMiB);
  CHECK(store.wal_bytes() == 0);
  CHECK(store.checkpoints->use().unused <= kMiB);
  CHECK(store.checkpoints->use().history > left * 60'000);
  CHECK(store.checkpoints->use().history < left * 61'000);
  store.restart();
  CHECK(store.history().size() == left);
}

TEST_CASE("history that comes as fast as it goes takes the pages that it leaves") {
  CheckpointByHand store;
  store.write({kEpoch}, 200, 60'000);
  store.work();
  store.checkpoints->drop_history(Revision(50));
  store.work();
  const std::uint64_t size = store.file_bytes();
  for (int checkpoint = 0; checkpoint < 20; ++checkpoint) {
    const std::uint64_t before = store.checkpoints->frames_written();
    store.write({}, 40, 60'000);
    store.work();
    store.checkpoints->drop_history(Revision(store.revision - 150));
    store.work();
    CHECK(store.checkpoints->frames_written() - before < 900);  // what is new, and nothing that moves
  }
  CHECK(store.file_bytes() < size + 2 * kMiB);
}

namespace {

const std::string secret = "correct horse battery staple";

bool holds_secret(const CheckpointByHand& store) {
  for (const char* name : {"state.db", "state.db-wal"}) {
    if (store.here.disk.contents(name).find(secret) != std::string::npos) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("what was deleted is in none of the checkpoint's files once history and rows are gone") {
  const std::size_t padding = GENERATE(0, 200, 20'000);
  CheckpointByHand store;
  store.write({kEpoch}, 1, 100);
  const std::string value = std::string(padding, 'x') + secret;
  store.checkpoints->write({put("password", value), put("other", std::string(3000, 'o'))},
                           {history_pack(2, 2, value), history_pack(3, 3, "other")});
  store.revision = 3;
  store.write({}, 0, 0);
  store.work();
  store.rest();
  CHECK(holds_secret(store));
  store.write({removal("password")}, 1, 100);
  store.work();
  store.checkpoints->drop_history(Revision(3));
  store.work();
  for (int look = 1; look < kLooksUntilQuiet; ++look) store.work();
  CHECK_FALSE(holds_secret(store));
  CHECK(store.history().size() == 2);
}

TEST_CASE("of much history that is removed at once nothing is left when checkpoints rest") {
  CheckpointByHand store;
  store.write({kEpoch}, 0, 0);
  for (int checkpoint = 0; checkpoint < 30; ++checkpoint) {
    ++store.revision;
    store.checkpoints->write({},
                             {history_pack(store.revision, store.revision, std::string(9000, 'x') + secret)});
    store.write({}, 40, 90'000);
    store.work();
  }
  store.checkpoints->drop_history(Revision(store.revision - 250));
  store.work();
  const bool is_little = GENERATE(true, false);
  if (is_little) {
    store.checkpoints->drop_history(Revision(store.revision));
    store.work();
  }
  store.rest();
  const auto history = store.history();
  CHECK(history.size() == (is_little ? 1 : 251));
  const std::string file = store.here.disk.contents("state.db");
  std::size_t found = 0;
  for (std::size_t at = file.find(secret); at != std::string::npos; at = file.find(secret, at + 1)) ++found;
  CHECK(found == (is_little ? 0 : 6));
  CHECK(store.wal_bytes() == 0);
}

// To overwrite what is deleted would take as much space as it had.
TEST_CASE("large values can be deleted on a disk that is nearly full, which frees it") {
  const bool can_shrink = GENERATE(true, false);
  CheckpointByHand store(100 * kMiB);
  if (can_shrink) store.write({kEpoch}, 0, 0);
  for (int key = 0; key < 30; ++key) {
    store.write({put("key" + std::to_string(key), std::string(2 * kMiB, 'v'))}, 1, 100);
    store.work();
  }
  store.rest();
  store.here.disk.take_what_is_free();
  store.here.disk.set_capacity(store.here.disk.used_bytes() + 3 * kMiB);
  store.here.disk.set_taken(0);
  std::vector<RowChange> removals;
  for (int key = 0; key < 30; ++key) removals.push_back(removal("key" + std::to_string(key)));
  std::sort(removals.begin(), removals.end(), [](const RowChange& a, const RowChange& b) {
    return std::get<std::string>(a.cells[0]) < std::get<std::string>(b.cells[0]);
  });
  store.write(std::move(removals), 1, 100);
  store.work();
  store.work();
  CHECK(store.durable == store.applied);
  store.rest();
  CHECK((store.file_bytes() < kMiB) == can_shrink);
  CHECK(store.checkpoints->rows() == (can_shrink ? 1 : 0));
}

TEST_CASE("history is removed on a full disk, with what is held back, though a checkpoint waits for space") {
  CheckpointByHand store(80 * kMiB, 2 * kMiB);
  store.write({kEpoch}, 0, 0);
  for (int checkpoint = 0; checkpoint < 10; ++checkpoint) {
    store.write({}, 40, 60'000);
    store.work();
  }
  store.rest();
  REQUIRE(store.here.holds_back(kReserveFile));
  store.here.disk.take_what_is_free();
  const std::uint64_t before = store.durable;
  store.write({put("a", std::string(5 * kMiB, 'a'))}, 0, 0);
  store.work();
  CHECK(store.durable == before);
  store.checkpoints->drop_history(Revision(300));
  // Seconds pass on both threads.
  for (int second = 0; second < 10 && store.durable == before; ++second) {
    store.here.space->look();
    store.work();
  }
  CHECK(store.durable == before + 1);
  CHECK(store.history().size() == 101);
  store.here.space->look();
  store.here.loop.run_ready();
  CHECK(store.here.holds_back(kReserveFile));
  CHECK(store.here.left() != raft::DiskSpace::kReserve);
}

// The log's thread checks the space more often than a cleanup retries. Under a quota, much space seems to be
// free, so the second check restored the reserve that the first check had given up.
TEST_CASE("the reserve is not restored before the removal of history has used it") {
  CheckpointByHand store(80 * kMiB, 2 * kMiB);
  store.write({kEpoch}, 400, 60'000);
  store.rest();
  store.here.disk.make_it_a_quota();
  store.here.disk.take_what_is_free();
  store.checkpoints->drop_history(Revision(300));
  for (int second = 0; second < 10; ++second) {
    store.work();
    store.here.space->look();
    store.here.space->look();
  }
  CHECK(store.history().size() == 101);
  CHECK(store.here.holds_back(kReserveFile));
}
