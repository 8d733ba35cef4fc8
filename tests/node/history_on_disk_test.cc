#include "node/history/past_reads.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"

/// When the history leaves the disk, and checkpoints that somebody asks for.
namespace holdfast::node {
namespace {

using std::chrono::seconds;

struct Writing : OneNode {
  Writing() {
    node.start();
    pass(node, seconds(4));
    write_checkpoints();
  }
  void propose(state::Operation operation) {
    node.propose(std::move(operation), {}, seconds(2), [](const state::Reply& reply) { CHECK(reply); });
    settle();
  }
  void put() { propose(config::Put{"/a", Blob("v"), {}, {}}); }
  /// Until all that was applied is in a durable one.
  void write_checkpoints() {
    pass(node, seconds(6));
    while (!checkpoints.waiting.empty()) {
      checkpoints.sync();
      settle();
    }
  }

  Node node{options(), ports(), alone(), std::make_unique<state::Machine>()};
};

using Revisions = std::vector<Revision>;

}  // namespace

TEST_CASE_METHOD(Writing, "history leaves the disk once a checkpoint is durable that does not need it") {
  for (int i = 0; i < 5; ++i) put();
  write_checkpoints();
  CHECK(checkpoints.dropped.empty());
  propose(state::CompactHistory{Revision(4)});
  const std::size_t before = checkpoints.commits.size();
  pass(node, seconds(6));
  REQUIRE(checkpoints.commits.size() == before + 1);
  // A crash now would find the older checkpoint, which promises more.
  CHECK(checkpoints.dropped.empty());
  checkpoints.sync();
  settle();
  CHECK(checkpoints.dropped == Revisions{Revision(4)});
  write_checkpoints();
  CHECK(checkpoints.dropped.size() == 1);
}

TEST_CASE_METHOD(Writing, "history that rows lack stays, and rows are brought up so that it can go") {
  // More than are brought up by name, and fewer than pay for looking at all.
  constexpr int kKeys = 20'000;
  constexpr int kChanged = 2000;
  const auto put_each = [this](int keys) {
    for (int i = 0; i < keys; ++i) {
      node.propose(config::Put{"/k" + std::to_string(i), Blob("v"), {}, {}}, {}, seconds(2),
                   [](const state::Reply& reply) { CHECK(reply); });
      if (i % 1000 == 999) settle();
    }
  };
  put_each(kKeys);
  write_checkpoints();
  REQUIRE(node.machine().rows_pending() == 0);
  put_each(kChanged);
  write_checkpoints();
  CHECK(node.machine().rows_pending() == kChanged);
  propose(state::CompactHistory{Revision(kKeys + kChanged + 1)});
  write_checkpoints();
  CHECK(node.machine().rows_pending() == 0);
  REQUIRE_FALSE(checkpoints.dropped.empty());
  CHECK(checkpoints.dropped.back() == Revision(kKeys + kChanged + 1));
}

TEST_CASE_METHOD(Writing, "pinned history is written, and an idle member removes it when the pin ends") {
  for (int i = 0; i < 5; ++i) put();
  const Revision end = node.machine().revision().next();
  node.past_reads().index().pin(Revision(end.value() - 4));
  propose(state::CompactHistory{end});
  write_checkpoints();
  CHECK(state::decode_history(checkpoints.history.rbegin()->second.changes).value().size() == 3);
  CHECK(checkpoints.dropped.back() < end);
  pass(node, PastIndex::kPinned);
  CHECK(checkpoints.dropped.back() == end);
}

TEST_CASE_METHOD(Writing, "a checkpoint that does not fit gives way to a compaction") {
  for (int i = 0; i < 300; ++i) propose(config::Put{"/k" + std::to_string(i), Blob("v"), {}, {}});
  write_checkpoints();
  checkpoints.open_rows.clear();
  propose(config::Delete{config::KeyRange::prefix("/k"), {}});
  const Revision deleted = node.machine().revision();
  std::optional<Result<void>> written;
  const auto write = [&] {
    written.reset();
    node.write_checkpoint([&written](Result<void> result) { written = std::move(result); });
  };
  write();
  const auto is_withdrawn = [this] {
    checkpoints.stalled = true;
    pass(node, seconds(2));
    if (!checkpoints.withdrawn) return false;
    checkpoints.finish_withdrawal();
    settle();
    return true;
  };
  CHECK(is_withdrawn());
  CHECK(checkpoints.open_rows.size() < 50);
  CHECK_FALSE(is_withdrawn());  // the next attempt would be no smaller
  CHECK_FALSE(written);
  pass(node, seconds(3));
  REQUIRE((written && !*written));
  CHECK(written->error().code == Errc::kDiskFull);
  propose(state::CompactHistory{deleted.next()});
  write();
  CHECK(is_withdrawn());
  CHECK(checkpoints.open_history.at(deleted).changes.size() < 400);
  CHECK(checkpoints.dropped.empty());
  CHECK_FALSE(written);

  checkpoints.sync();
  settle();
  CHECK((written && *written));
  CHECK(checkpoints.dropped == Revisions{deleted});  // the rows still lack the deletion
  write_checkpoints();
  CHECK(checkpoints.dropped.back() == deleted.next());
}

TEST_CASE_METHOD(Writing, "a shutdown does not wait for many lagging rows that hold compacted history") {
  for (int i = 0; i < 101'000; ++i) {
    node.propose(config::Put{std::to_string(i), Blob(), {}, {}}, {}, seconds(2), [](const state::Reply&) {});
    if (i % 1000 == 999) settle();
  }
  propose(state::CompactHistory{node.machine().revision().next()});
  checkpoints.room = 1 << 20;  // under load, only a nearly full disk starts the walk
  pass(node, seconds(6));
  REQUIRE(node.machine().is_walking_config());
  bool has_stopped = false;
  node.stop([&has_stopped] { has_stopped = true; });
  for (int checkpoint = 0; checkpoint < 3; ++checkpoint) {
    checkpoints.sync();
    settle();
  }
  CHECK(has_stopped);
}

TEST_CASE_METHOD(Writing, "a checkpoint that is asked for has all that is applied by then") {
  int durable = 0;
  const auto write = [&] {
    node.write_checkpoint([&durable](const Result<void>& result) { durable += result ? 1 : 0; });
    settle();
  };
  write();
  CHECK(durable == 1);  // there is one
  put();
  const std::size_t before = checkpoints.commits.size();
  write();
  REQUIRE(checkpoints.commits.size() == before + 1);
  CHECK(checkpoints.commits.back() == node.machine().applied());
  put();
  write();  // the one under way lacks the last
  CHECK(checkpoints.commits.size() == before + 1);
  CHECK(durable == 1);
  checkpoints.sync();
  settle();
  CHECK(durable == 2);
  REQUIRE(checkpoints.commits.size() == before + 2);
  CHECK(checkpoints.commits.back() == node.machine().applied());
  checkpoints.sync();
  settle();
  CHECK(durable == 3);
}

}  // namespace holdfast::node
