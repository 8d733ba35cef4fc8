#include "node/checkpoint/checkpoint_repair.h"

#include <memory>
#include <variant>

#include "tests/catch.h"
#include "tests/node/one_node.h"

namespace holdfast::node {
namespace {

using std::chrono::seconds;
using Step = raft::Repair::Step;

TEST_CASE("a leader grants one repair at a time, and sends only a checkpoint above the member's state") {
  constexpr MemberId kFirst(2);
  constexpr MemberId kSecond(3);
  RepairGrants grants(seconds(1));
  Instant now(seconds(100));
  const auto is_granted = [&](MemberId member, Step step) {
    const std::optional<raft::Repair> reply = grants.receive(now, member, {step, Index(50)}, false);
    return reply && reply->step == Step::kGranted;
  };
  const auto gets = [&](std::uint64_t checkpoint) {
    raft::FollowerStatus follower;
    follower.id = kFirst;
    return grants.with_repair(now, {follower}, Index(checkpoint)).front().pace == raft::Pace::kNeedsSnapshot;
  };
  CHECK(is_granted(kFirst, Step::kWanted));
  CHECK_FALSE(gets(60));
  CHECK(is_granted(kFirst, Step::kReady));
  CHECK(grants.awaited(Index(50)) == Index(50));
  CHECK_FALSE(gets(50));
  CHECK(gets(51));
  CHECK_FALSE(is_granted(kSecond, Step::kWanted));
  CHECK_FALSE(is_granted(kSecond, Step::kEnded));
  CHECK(gets(51));

  SECTION("until the member has finished") { is_granted(kFirst, Step::kEnded); }
  SECTION("until the member is silent") { now += seconds(6); }
  CHECK_FALSE(gets(51));
  CHECK(is_granted(kSecond, Step::kWanted));
  CHECK(grants.receive(now, kSecond, {Step::kReady, {}}, true).value().step == Step::kRefused);
}

/// A follower with a damaged checkpoint, whose leader is the test.
struct DamagedFollower : OneNode {
  static constexpr MemberId kLeader{2};
  static raft::Restored with_leader() {
    raft::Restored restored = alone();
    restored.membership.voters.push_back({kLeader, "n2", "n2:2380", "data-2"});
    return restored;
  }

  Options with_handler(bool lacks_state) {
    Options result = options();
    result.raft.lacks_state = lacks_state;
    result.unrepairable = [this](const Error&) { ++exits; };
    return result;
  }

  explicit DamagedFollower(bool lacks_state = false)
      : node(with_handler(lacks_state), ports(), with_leader(), std::make_unique<state::Machine>()) {
    node.start();
    node.peer_connected(kLeader, "n2:2379", {"data-2"});
    append(state::RaiseFeatureLevel{kOldestServedLevel});
    checkpoints.damaged = true;
  }
  void send(raft::Body body) {
    node.receive({kLeader, MemberId(1), Term(1), std::move(body)});
    settle();
  }
  void append(state::Operation operation) {
    const Index last = node.status().last;
    const Blob command = *state::encode({{}, ClusterTime(0), std::move(operation)});
    send(raft::AppendEntries{last,
                             last ? Term(1) : Term(),
                             last.next(),
                             0,
                             Index(),
                             {{Term(1), last.next(), raft::EntryKind::kCommand, command, nullptr}}});
  }
  /// The leader answers every request for that long. Returns: the number of requests to start a repair.
  int answer(Duration time, std::optional<Step> reply) {
    int wanted = 0;
    for (const Instant end = loop.now() + time; loop.now() < end;) {
      send(raft::AppendEntries{node.status().last, Term(1), node.status().last, 0, Index(), {}});
      pass(node, milliseconds(500));
      checkpoints.sync();
      for (const raft::Message& message : std::exchange(transport.sent, {})) {
        const auto* const request = std::get_if<raft::Repair>(&message.body);
        if (request == nullptr || request->step == Step::kEnded) continue;
        wanted += request->step == Step::kWanted ? 1 : 0;
        if (reply) send(raft::Repair{*reply, {}});
      }
    }
    return wanted;
  }
  bool applies() {
    append(config::Put{"key", Blob("value"), {}, {}});
    return node.machine().applied() == node.status().last;
  }

  int exits = 0;
  Node node;
};

TEST_CASE_METHOD(DamagedFollower,
                 "a damaged member stops applying only while the leader serves it, and keeps storing") {
  CHECK(answer(seconds(3), std::nullopt) > 1);
  CHECK(applies());
  CHECK(answer(seconds(10), Step::kGranted) == 1);
  checkpoints.damaged = false;  // as at the end of the installation
  answer(seconds(2), Step::kGranted);
  CHECK_FALSE(applies());
  CHECK(node.status().durable == node.status().last);
  answer(seconds(6), std::nullopt);
  CHECK(applies());
}

TEST_CASE_METHOD(DamagedFollower,
                 "a damaged member stops asking if there is no healthy copy, or none arrives") {
  SECTION("the leader is damaged too") { CHECK(answer(seconds(60), Step::kRefused) == 1); }
  SECTION("no snapshot arrives") {
    CHECK(answer(std::chrono::minutes(30), Step::kGranted) == CheckpointRepair::kMaxFailures);
  }
  CHECK(applies());
  CHECK(exits == 0);
}

TEST_CASE_METHOD(DamagedFollower, "a damaged member asks for a repair only if a second checkpoint fits") {
  checkpoints.size = 1000;
  checkpoints.room = 999;
  CHECK(answer(seconds(10), Step::kGranted) == 0);
  CHECK(applies());
  SECTION("space was freed") { checkpoints.room = 1000; }
  SECTION("or if it cannot continue otherwise") { checkpoints.unwritable = true; }
  CHECK(answer(seconds(3), Step::kGranted) == 1);
}

TEST_CASE_METHOD(DamagedFollower, "every failed transfer counts as an attempt and removes its file") {
  enum class Fault { kTooLarge, kDiskFull, kSpaceLow, kSilentLeader };
  const Fault fault = GENERATE(Fault::kTooLarge, Fault::kDiskFull, Fault::kSpaceLow, Fault::kSilentLeader);
  checkpoints.room = fault == Fault::kTooLarge ? 8 : 9;
  for (int attempt = 0; attempt < CheckpointRepair::kMaxFailures; ++attempt) {
    REQUIRE(answer(seconds(40), Step::kGranted) == 1);
    REQUIRE_FALSE(applies());
    const raft::Snapshot snapshot{node.status().last, Term(1), with_leader().membership};
    send(raft::InstallSnapshot{snapshot, "digest", 9, 0, Blob()});
    send(raft::InstallSnapshot{snapshot, "digest", 9, 0, Blob("abc")});
    CHECK(snapshots.received.empty() == (fault == Fault::kTooLarge));
    snapshots.full = fault == Fault::kDiskFull;
    if (fault == Fault::kSpaceLow) node.space_changed({raft::DiskSpace::kLow});
    send(raft::InstallSnapshot{snapshot, "digest", 9, 3, Blob("def")});
    answer(seconds(6), fault == Fault::kSilentLeader ? std::nullopt : std::optional(Step::kGranted));
    CHECK(snapshots.received.empty());
    CHECK(applies());
    snapshots.full = false;
    node.space_changed({});
  }
  CHECK(answer(seconds(60), Step::kGranted) == 0);
}

TEST_CASE("a member without a usable checkpoint waits for disk space instead of exiting") {
  const bool lacks_state = GENERATE(false, true);
  DamagedFollower member(lacks_state);
  member.checkpoints.unwritable = !lacks_state;
  SECTION("its space is low") { member.node.space_changed({raft::DiskSpace::kLow}); }
  SECTION("an older leader keeps offering a snapshot that does not fit") {
    member.checkpoints.room = 8;
    for (int attempt = 0; attempt <= CheckpointRepair::kMaxFailures; ++attempt) {
      REQUIRE(member.answer(seconds(40), Step::kGranted) == 1);
      REQUIRE_FALSE(member.applies());
      const raft::Snapshot snapshot{member.node.status().last, Term(1), member.node.membership()};
      member.send(raft::InstallSnapshot{snapshot, "digest", 9, 0, Blob()});
    }
  }
  member.answer(seconds(100), std::nullopt);
  member.checkpoints.room = 9;
  member.node.space_changed({});
  CHECK(member.answer(seconds(5), Step::kGranted) == 1);
  CHECK(member.exits == 0);
}

TEST_CASE_METHOD(DamagedFollower,
                 "a member that loses its files during a repair applies its entries and stays") {
  checkpoints.unwritable = true;
  answer(seconds(2), Step::kGranted);
  REQUIRE_FALSE(applies());
  node.withdraw("has no files");
  CHECK(node.machine().applied() == node.status().last);
  transport.sent.clear();
  loop.pass(seconds(100));
  loop.set_alarm(kNever);
  node.on_alarm();
  settle();
  CHECK(loop.alarm() > loop.now());
  CHECK(transport.sent.empty());
  CHECK(exits == 0);
}

TEST_CASE("a member without a usable checkpoint exits only when no repair is in sight") {
  const bool lacks_state = GENERATE(false, true);
  DamagedFollower member(lacks_state);
  member.checkpoints.unwritable = !lacks_state;
  const Duration patience = OneNode::options().snapshot_patience;
  member.answer(patience - seconds(2), std::nullopt);
  member.answer(3 * patience, Step::kGranted);
  member.answer(patience - seconds(2), std::nullopt);
  CHECK(member.exits == 0);
  member.answer(patience, std::nullopt);
  CHECK(member.exits == 1);
}

TEST_CASE(
    "a member that could not load its checkpoint stores entries, but neither applies them nor campaigns") {
  DamagedFollower member(true);
  CHECK_FALSE(member.applies());
  CHECK(member.node.status().durable == Index(2));
  member.send(raft::TimeoutNow{});
  member.pass(member.node, seconds(10));
  CHECK(member.checkpoints.commits.empty());
  for (const raft::Message& message : member.transport.sent)
    CHECK_FALSE(std::holds_alternative<raft::RequestVote>(message.body));
}

}  // namespace
}  // namespace holdfast::node
