#include "state/row_codec.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/rows_of_checkpoint.h"

/// What a whole node does with a checkpoint from its leader, and with a disk that fills up.
namespace holdfast::node {
namespace {

constexpr Term kTerm{5};
const MemberId kSelf(1), kLeader(2);

raft::Membership three() {
  raft::Membership membership;
  for (std::uint64_t i = 1; i <= 3; ++i) {
    std::string name = "n" + std::to_string(i);
    membership.voters.push_back({MemberId(i), name, name + ":2380", "data-" + std::to_string(i)});
  }
  return membership;
}

struct Follower : OneNode {
  Follower() {
    node.start();
    node.peer_connected(kLeader, "n2:2379", {"data-2"});
  }
  static raft::Restored restored() {
    raft::Restored restored;
    restored.membership = three();
    return restored;
  }
  void receive(raft::Body body) {
    node.receive({kLeader, kSelf, kTerm, std::move(body)});
    settle();
  }
  /// The checkpoint that holds key "/a", a piece at a time.
  void receive_checkpoint(std::uint64_t index = 50) {
    raft::InstallSnapshot piece{{Index(index), Term(4), three()}, "digest", 6, 0, Blob()};
    receive(piece);
    piece.data = Blob("abc");
    receive(piece);
    piece.offset = 3;
    receive(piece);
  }
  /// Fills the loader as the store's thread would, with the rows of a state at that index.
  void load(std::uint64_t index) {
    state::Machine machine;
    machine.apply(Index(1), *state::encode({{}, ClusterTime(0), config::Put{"/a", Blob("v"), {}, {}}}));
    load(machine, index);
  }
  void load(state::Machine& machine, std::uint64_t index) {
    while (machine.applied() < Index(index)) machine.skip(machine.applied().next());
    for (const RowChange& row : state::rows_of_checkpoint(machine)) {
      REQUIRE(snapshots.loader->take(row.table, row.cells));
    }
    REQUIRE(snapshots.loader->finish({}));
  }
  template <typename Body>
  std::vector<Body> sent() {
    std::vector<Body> found;
    for (const raft::Message& message : transport.sent) {
      if (const auto* body = std::get_if<Body>(&message.body)) found.push_back(*body);
    }
    return found;
  }
  raft::AppendEntries entries(std::uint64_t previous, std::uint64_t previous_term, std::uint64_t commit) {
    raft::AppendEntries append{Index(previous), Term(previous_term), Index(commit), 0, Index(), {}};
    append.entries.push_back({kTerm, Index(previous + 1), raft::EntryKind::kNoop, Blob(), nullptr});
    return append;
  }

  Options with_memory_pool() {
    Options result = options();
    result.spare_memory = [this] { return spare_memory; };
    result.reload = [this](Instant) { has_reloaded = true; };
    return result;
  }

  std::uint64_t spare_memory = UINT64_MAX;
  bool has_reloaded = false;
  Node node{with_memory_pool(), ports(), restored(), std::make_unique<state::Machine>()};
};

TEST_CASE_METHOD(Follower, "a checkpoint takes the state's place, and the log goes on behind it") {
  receive_checkpoint();
  REQUIRE(snapshots.installed);
  CHECK(snapshots.installed->index == Index(50));
  CHECK(node.machine().applied() == Index());
  CHECK(sent<raft::InstallReply>().back().next_offset == 6);
  load(50);
  snapshots.install_done({});
  settle();
  CHECK(node.machine().applied() == Index(50));
  CHECK(node.machine().config().find("/a"));
  REQUIRE_FALSE(sent<raft::AppendReply>().empty());
  CHECK(sent<raft::AppendReply>().back().accepted);
  CHECK(sent<raft::AppendReply>().back().index == Index(50));

  receive(entries(50, 4, 51));
  CHECK(node.machine().applied() == Index(51));
}

TEST_CASE_METHOD(Follower, "what history an installed checkpoint does not need leaves the disk") {
  for (const std::uint64_t index : {50, 60}) {
    state::Machine compacted;
    const auto apply = [&compacted](const state::Operation& operation) {
      REQUIRE(
          compacted.apply(compacted.applied().next(), *state::encode({{}, ClusterTime(0), operation})).reply);
    };
    apply(state::RaiseFeatureLevel{state::kSupportedLevel});
    apply(config::Put{"/a", Blob("v"), {}, {}});
    apply(state::CompactHistory{Revision(2)});
    receive_checkpoint(index);
    load(compacted, index);
    snapshots.install_done({});
    settle();
  }
  // The second checkpoint is not the one that the store was told of before.
  CHECK(checkpoints.dropped == std::vector<Revision>{Revision(2), Revision(2)});
}

TEST_CASE_METHOD(Follower, "a snapshot is loaded beside the state only if the memory pool has room") {
  const bool fits = GENERATE(false, true);
  spare_memory = fits ? 10'000'000 : 150'000;
  state::Machine machine;
  const auto apply = [&machine](const state::Operation& operation) {
    REQUIRE(machine.apply(machine.applied().next(), *state::encode({{}, ClusterTime(0), operation})).reply);
  };
  apply(state::RaiseFeatureLevel{state::kSupportedLevel});
  for (const char* key : {"a", "b", "c", "d"})
    apply(config::Put{key, Blob(std::string(100'000, 'v')), {}, {}});
  state::CheckpointDisk disk;
  receive_checkpoint(state::take_checkpoint(machine, disk, 100, [] {}).value());
  for (const auto& [key, row] : disk.rows) REQUIRE(snapshots.loader->take(key.first, row));
  REQUIRE(snapshots.loader->finish(disk.reader()));
  snapshots.install_done({});
  CHECK(has_reloaded == !fits);
  CHECK(node.machine().applied() == (fits ? machine.applied() : Index()));
}

TEST_CASE_METHOD(Follower, "a follower refuses a snapshot that does not fit, and reports its room") {
  const auto reports = [this] {
    transport.sent.clear();
    for (int heartbeat = 0; heartbeat < 4; ++heartbeat) {
      receive(raft::AppendEntries{});
      pass(node, milliseconds(500));
    }
    return sent<raft::InstallReply>();
  };
  const auto is_short = [this] {
    return std::ranges::count(node.conditions(), "short_of_space", &Condition::name) == 1;
  };
  checkpoints.room = 5;
  receive_checkpoint(1);
  CHECK(sent<raft::InstallReply>().at(0).refused);
  CHECK(snapshots.received.empty());
  CHECK(reports().at(1) == raft::InstallReply::room_report(5));
  CHECK(is_short());

  SECTION("until the snapshot fits") { checkpoints.room = 6; }
  SECTION("until it has caught up from the log") { receive(entries(0, 0, 1)); }
  CHECK(reports().empty());
  CHECK_FALSE(is_short());
}

TEST_CASE_METHOD(Follower, "a damaged checkpoint is refused, and the state is as before") {
  receive_checkpoint();
  snapshots.install_done(fail(Errc::kCorrupt, "another digest"));
  settle();
  CHECK(sent<raft::InstallReply>().back().refused);
  CHECK(node.machine().applied() == Index());
  receive(entries(0, 0, 1));
  CHECK(node.machine().applied() == Index(1));
}

TEST_CASE_METHOD(Follower, "a checkpoint waits for the one of this member's own that is under way") {
  receive(entries(0, 0, 1));
  loop.pass(std::chrono::seconds(6));
  node.on_alarm();
  loop.run();
  REQUIRE(checkpoints.commits.size() == 1);
  receive_checkpoint();
  CHECK_FALSE(snapshots.installed);
  checkpoints.sync();
  settle();
  CHECK(snapshots.installed);
}

TEST_CASE_METHOD(
    Follower,
    "rows of the configuration lag longer when checkpoints are due by what is written than by time") {
  // More than are brought up by name. A change for each is enough to bring up all, but not under load.
  constexpr std::uint64_t kKeys = 2000;
  std::uint64_t last = 0;
  const auto put_each = [&](const std::string& value) {
    raft::AppendEntries append{Index(last), last > 0 ? kTerm : Term(), Index(last + kKeys), 0, Index(), {}};
    for (std::uint64_t i = 1; i <= kKeys; ++i) {
      append.entries.push_back(
          {kTerm, Index(++last), raft::EntryKind::kCommand,
           *state::encode({{}, ClusterTime(0), config::Put{"/k" + std::to_string(i), Blob(value), {}, {}}}),
           nullptr});
    }
    receive(append);
  };
  const auto pass_an_interval = [this] {
    loop.pass(std::chrono::seconds(6));
    node.on_alarm();
    settle();
  };
  const auto rows_brought_up = [this] {
    for (; !checkpoints.waiting.empty(); settle()) checkpoints.sync();
    return std::count_if(checkpoints.open_rows.begin(), checkpoints.open_rows.end(),
                         [](const RowChange& row) { return row.table == state::kConfigTable; });
  };
  put_each("v");
  pass_an_interval();
  REQUIRE(rows_brought_up() == kKeys);
  checkpoints.open_rows.clear();
  put_each("v");
  REQUIRE(checkpoints.commits.size() == 1);
  SECTION("by time") {
    pass_an_interval();
    CHECK(checkpoints.commits.size() == 2);
    CHECK(rows_brought_up() == kKeys);
  }
  SECTION("by what is written") {
    put_each(std::string(16 * 1024, 'v'));
    node.on_alarm();
    settle();
    CHECK(checkpoints.commits.size() == 2);
    CHECK(rows_brought_up() == 0);
    pass_an_interval();
    CHECK(checkpoints.commits.size() == 3);
    CHECK(rows_brought_up() == kKeys);
  }
}

TEST_CASE_METHOD(Follower, "heartbeats are answered while a checkpoint is being installed") {
  receive_checkpoint();
  transport.sent.clear();
  receive(raft::AppendEntries{Index(), Term(), Index(), 7, Index(), {}});
  REQUIRE(sent<raft::AppendReply>().size() == 1);
  CHECK(sent<raft::AppendReply>()[0].round == 7);
}

TEST_CASE_METHOD(
    Follower,
    "short of space a follower takes no checkpoints, and few commands unless the leader spares it") {
  receive(raft::AppendEntries{});  // the allowance applies only to a known leader
  node.space_changed({raft::DiskSpace::kLow, 1 << 20, 64 << 20});
  raft::AppendEntries command = entries(0, 0, 1);
  command.entries[0].kind = raft::EntryKind::kCommand;
  const Blob value(std::string(200'000, 'v'));  // the allowance holds one such command, but not two
  command.entries[0].payload = *state::encode({{}, ClusterTime(0), config::Put{"/a", value, {}, {}}});
  receive(command);
  REQUIRE(log.written.size() == 1);
  log.written.clear();
  command.previous_index = Index(1);
  command.previous_term = kTerm;
  command.entries[0].index = Index(2);
  receive(command);
  CHECK(log.written.empty());
  receive_checkpoint();
  CHECK(snapshots.received.empty());
  receive(raft::AppendEntries{Index(), Term(), Index(), 7, Index(), {}});
  CHECK(sent<raft::AppendReply>().back().round == 7);
  SECTION("such a leader") {
    command.spares_space = true;
    receive(command);
  }
  SECTION("only its checkpoint lacks space") {
    checkpoints.stalled = true;
    checkpoints.room = 0;
    receive(command);
    CHECK(log.written.empty());
    checkpoints.room = 1 << 20;
    receive(command);
  }
  SECTION("more space") {
    node.space_changed({raft::DiskSpace::kEnough, 1 << 30, 64 << 20});
    receive(command);
  }
  CHECK(log.written.size() == 1);
}

}  // namespace
}  // namespace holdfast::node
