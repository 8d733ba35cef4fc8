#include "node/checkpoint/log_sender.h"

#include <optional>
#include <utility>
#include <vector>

#include "tests/catch.h"
#include "tests/node/fake_world.h"

namespace holdfast::node {
namespace {

using std::chrono::seconds;

/// The log has the entries 1 to 200, and a message has room for ten. The follower has the first 20.
struct LogTransfer {
  LogTransfer() {
    for (std::uint64_t index = 1; index <= 200; ++index)
      log.written.push_back(
          {Term(1 + index / 25), Index(index), raft::EntryKind::kCommand, Blob("0123456789")});
    follower.id = MemberId(2);
    follower.pace = raft::Pace::kNeedsSnapshot;
    follower.match = Index(20);
  }

  /// Returns: whether the follower needs a snapshot.
  bool run(bool is_heard = true) {
    if (is_heard) follower.last_heard = now;
    raft::Pace pace = raft::Pace::kProbe;
    for (has_changed = true; std::exchange(has_changed, false);)
      pace = sender.run(now, {follower}, Index(100)).front().pace;
    return pace == raft::Pace::kNeedsSnapshot;
  }

  Instant now{seconds(100)};
  FakeLog log;
  raft::FollowerStatus follower;
  std::optional<Term> checkpoint_term;
  std::vector<raft::AppendEntries> sent;
  bool has_changed = false;
  LogSender sender{{100},
                   log,
                   [this](Index) { return checkpoint_term; },
                   [this](MemberId, Index previous, Term term, std::vector<raft::Entry> entries) {
                     REQUIRE(term == Term(1 + previous.value() / 25));
                     sent.push_back({previous, term, {}, 0, {}, std::move(entries)});
                   },
                   [this] { has_changed = true; }};
};

TEST_CASE_METHOD(LogTransfer,
                 "a follower gets each entry up to the checkpoint once, a few messages at a time") {
  CHECK_FALSE(run());
  CHECK(sent.size() == LogSender::kMessagesInFlight);
  for (std::size_t next = 0; next < sent.size(); ++next) {
    CHECK(sender.needed() == follower.match);
    REQUIRE(sent[next].previous_index == follower.match);
    follower.match = sent[next].entries.back().index;
    run();
    CHECK(sent.size() <= next + 1 + LogSender::kMessagesInFlight);
  }
  CHECK(follower.match == Index(100));
  CHECK_FALSE(sender.busy());
}

TEST_CASE_METHOD(LogTransfer, "entries are sent again only after the follower has reported their loss") {
  run();
  const Index last = sent.back().entries.back().index;
  sent.clear();
  sender.rejected(follower.id, last);  // the answer to a heartbeat that was sent before the entries
  now += seconds(1);
  run();
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].previous_index == last);
  CHECK(sent[0].entries.empty());
  sender.rejected(follower.id, last);
  CHECK_FALSE(run());
  CHECK(sent.at(1).previous_index == follower.match);
}

TEST_CASE_METHOD(LogTransfer,
                 "a follower that the log cannot serve needs a snapshot, and continues after it") {
  SECTION("its entries are gone") { log.compact(Index(30), Term(2), {}); }
  SECTION("its log is unknown") { follower.match = {}; }
  SECTION("it has lost what it acknowledged") {
    run();
    sender.rejected(follower.id, follower.match);
  }
  CHECK(run());
  CHECK_FALSE(sender.needed());

  log.compact(Index(60), Term(3), {});
  follower.match = Index(60);
  checkpoint_term = Term(3);
  CHECK_FALSE(run());
  CHECK(sender.needed() == Index(60));
}

TEST_CASE_METHOD(LogTransfer, "the log is not kept for a follower that stays silent") {
  run();
  sent.clear();
  now += seconds(30);
  run(false);
  CHECK(sent.empty());
  CHECK(sender.needed());
  now += seconds(1);
  run(false);
  CHECK_FALSE(sender.needed());
}

}  // namespace
}  // namespace holdfast::node
