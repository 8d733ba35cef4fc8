#include "node/migration/migration.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

/// The first leader of a cluster that was founded with a backup.
namespace holdfast::node {
namespace {

using std::chrono::seconds;

constexpr std::uint64_t kNow = 1'800'000'000;                              // Unix seconds
constexpr std::uint64_t kRestoredRevision = (kNow - 1'700'000'000) << 16;  // at least

struct Restored : OneNode {
  Restored() {
    state::ClusterOfOne original;
    original.apply(state::RaiseFeatureLevel{state::kSupportedLevel});
    original.apply(state::BeginEpoch{1});
    lease = original.grant(milliseconds(30'000));
    original.acquire("deploy", lease);
    original.put("/a", "1", lease);
    take_checkpoint(original.machine, disk, 100, [] {});
    disk.packs.clear();
    disk.write({{state::kMetaTable, false, {std::string("backup_made"), std::int64_t{1'700'000'000}}}});
    node = std::make_unique<Node>(with_time(), ports(), founder(), loaded());
    node->start();
  }
  static Options with_time() {
    Options options = OneNode::options();
    options.wall_clock = [] { return WallTime(std::chrono::seconds(kNow)); };
    return options;
  }
  std::unique_ptr<state::Machine> loaded() {
    auto machine = std::make_unique<state::Machine>();
    disk.load_into(*machine);
    begins_at = machine->applied();
    return machine;
  }
  raft::Restored founder() {
    state::Machine machine;
    disk.load_into(machine);
    raft::Restored restored = alone();
    restored.hard_state.term = restored.base_term = Term(1);
    restored.base_index = restored.applied = machine.applied();
    return restored;
  }
  /// The operations that were written to the log, in order.
  std::vector<state::Operation> proposed() const {
    std::vector<state::Operation> found;
    for (const raft::Entry& entry : log.written) {
      if (entry.kind == raft::EntryKind::kCommand) found.push_back(state::decode(entry.payload)->operation);
    }
    return found;
  }

  state::CheckpointDisk disk;
  LeaseId lease;
  Index begins_at;
  std::unique_ptr<Node> node;
};

}  // namespace

TEST_CASE_METHOD(Restored, "the first leader lets the numbers go on, in front of all else") {
  int answered = 0;
  pass(*node, seconds(4));
  node->propose(config::Put{"/a", Blob("2"), {}, {}}, {}, seconds(2), [&](const state::Reply& reply) {
    REQUIRE(reply);
    CHECK(std::get<state::Done>(*reply).revision > Revision(kRestoredRevision));
    ++answered;
  });
  settle();
  CHECK(answered == 1);
  const auto operations = proposed();
  REQUIRE(operations.size() > 1);
  CHECK(std::holds_alternative<state::BeginRestored>(operations.front()));
  CHECK(std::count_if(operations.begin(), operations.end(), [](const auto& operation) {
          return std::holds_alternative<state::BeginRestored>(operation);
        }) == 1);
  CHECK(node->machine().locks().last_token() == Token(kNow << 20));
  CHECK(node->machine().leases().is_live(lease));
  CHECK(node->remaining(lease) > milliseconds(25'000));
}

TEST_CASE_METHOD(Restored,
                 "a watch that stood behind the backup ends, though its key is there as it was then") {
  pass(*node, seconds(4));
  node->propose(config::Put{"/b", Blob("2"), {}, {}}, {}, seconds(2), [](const state::Reply&) {});
  settle();
  struct Sink final : WatchSink {
    void ready() override {}
  } sink;
  const Revision seen = node->machine().config().find("/a")->mod_revision();
  const WatchId watch =
      node->watches().open_config({config::KeyRange::one("/a"), Revision(seen.value() + 5)}, sink);
  const ConfigBatch batch = node->watches().take_config(watch, 1);
  REQUIRE(batch.ended);
  CHECK(batch.ended->code == Errc::kCompacted);
  node->watches().close(watch);
}

TEST_CASE_METHOD(Restored, "a migration whose commands are refused queues them again") {
  const std::unique_ptr<state::Machine> machine = loaded();
  Proposals proposals([](const std::vector<LeaseId>&) {});
  const Options settings = options();
  NullLogSink no_log;
  Migration migration(settings, *machine, proposals, no_log);
  for (int i = 0; i < 2; ++i) {
    CHECK_FALSE(migration.is_in_progress());
    migration.queue_next(seconds(kNow));
    CHECK(migration.is_in_progress());
    const std::vector<Blob> commands = proposals.take_waiting();
    REQUIRE(commands.size() == 1);
    CHECK(std::get<state::BeginRestored>(state::decode(commands[0])->operation).floor == kNow << 20);
    proposals.refused({Errc::kUnavailable, "leadership is being handed over"});
  }
}

TEST_CASE_METHOD(Restored, "two restores within one second start at different revisions") {
  const std::unique_ptr<state::Machine> machine = loaded();
  const auto floor_at = [&](milliseconds fraction) {
    Proposals proposals([](const std::vector<LeaseId>&) {});
    const Options settings = options();
    NullLogSink no_log;
    Migration migration(settings, *machine, proposals, no_log);
    migration.queue_next(seconds(kNow) + fraction);
    return std::get<state::BeginRestored>(state::decode(proposals.take_waiting().at(0))->operation).floor;
  };
  CHECK(floor_at(milliseconds(1)) > floor_at(milliseconds(0)) + 1000);
  CHECK(floor_at(milliseconds(999)) < floor_at(milliseconds(1000)));
}

TEST_CASE_METHOD(Restored, "nothing is read of a backup's state before its numbers go on") {
  // Until it leads and has begun.
  std::optional<Revision> read;
  for (int i = 0; i < 100 && !read; ++i) {
    if (node->is_leader()) {
      node->linearizable_read(seconds(60), [&](Result<void> ready) {
        REQUIRE(ready);
        if (!read) read = node->machine().revision();
      });
    }
    loop.pass(milliseconds(100));
    node->on_alarm();
    settle();
  }
  REQUIRE(read);
  CHECK(*read >= Revision(kRestoredRevision));
}

TEST_CASE_METHOD(Restored, "watchers of revisions that the cluster never had are told") {
  struct Sink final : WatchSink {
    void ready() override { ++told; }
    int told = 0;
  } sink;
  const Revision future(node->machine().revision().value() + 1000);
  const bool is_one_key = GENERATE(false, true);
  const auto range = is_one_key ? config::KeyRange::one("/a") : config::KeyRange::prefix("/");
  const WatchId watch = node->watches().open_config({range, future}, sink);
  pass(*node, seconds(4));
  const ConfigBatch batch = node->watches().take_config(watch, 1 << 20);
  REQUIRE(batch.ended);
  CHECK(batch.ended->code == Errc::kCompacted);
  CHECK(batch.ended->revision > Revision(kRestoredRevision));
  CHECK(batch.ended->revision == node->machine().revision().next());
}

}  // namespace holdfast::node
