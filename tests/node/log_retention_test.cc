#include "node/checkpoint/checkpoint_pace.h"

#include "tests/catch.h"

namespace holdfast::node {
namespace {

constexpr std::size_t kEntry = 100 + LogRetention::kEntryBytes;

struct Fixture {
  LogRetention retention{{10, 50 * kEntry}, Index()};
  std::uint64_t applied = 0;

  /// Applies entries up to `index` and writes a checkpoint there.
  void checkpoint(std::uint64_t index) {
    for (; applied < index; ++applied) {
      raft::Entry entry;
      entry.index = Index(applied + 1);
      entry.payload = Blob(std::string(100, 'x'));
      retention.applied(entry);
    }
    retention.checkpoint_at(Index(index));
  }
  std::uint64_t through(std::uint64_t held_by_all, std::optional<Index> served = {}) const {
    return retention.through(Index(held_by_all), served).value();
  }
};

TEST_CASE_METHOD(Fixture, "what every member has goes, but for the newest entries below the checkpoint") {
  CHECK(through(0) == 0);
  checkpoint(5);
  CHECK(through(5) == 0);
  checkpoint(30);
  CHECK(through(30) == 20);
  CHECK(through(15) == 15);
}

TEST_CASE_METHOD(Fixture, "for a member that is gone the log is kept up to a bound, then no more") {
  checkpoint(20);
  checkpoint(40);
  CHECK(through(3) == 3);
  checkpoint(60);
  CHECK(through(3) == 20);
  checkpoint(90);
  CHECK(through(3) == 40);
  checkpoint(500);
  CHECK(through(3) == 490);
}

TEST_CASE_METHOD(Fixture, "a checkpoint that is being served holds the log where it stands") {
  checkpoint(500);
  CHECK(through(3, Index(200)) == 200);
  CHECK(through(3, Index(499)) == 490);
}

TEST_CASE_METHOD(Fixture, "behind another member's checkpoint it counts anew") {
  checkpoint(30);
  retention.start_at(Index(1000));
  CHECK(through(0) == 0);
  CHECK(through(1000) == 990);
}

}  // namespace
}  // namespace holdfast::node
