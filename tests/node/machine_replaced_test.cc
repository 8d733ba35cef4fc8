#include "node/watch/watch_hub.h"
#include "state/command.h"
#include "tests/catch.h"
#include "tests/node/fake_world.h"
#include "tests/state/rows_of_checkpoint.h"

/// What watchers see when the machine behind them becomes a later one, from another member's image.
namespace holdfast::node {
namespace {

struct Sink final : WatchSink {
  void ready() override { ++told; }
  int told = 0;
};

struct Fixture {
  FakeLoop loop;
  FakeCheckpoints checkpoints;  // this member's, after the installation
  state::Machine machine;       // this member's
  state::Machine leader;        // it applies everything
  WatchHub hub{machine, checkpoints, loop};
  Sink sink;
  ClusterTime now{0};

  state::Applied apply_to(state::Machine& to, const state::Operation& operation) const {
    return to.apply(to.applied().next(), *state::encode({{}, now, operation}));
  }
  state::Applied both(const state::Operation& operation) {
    hub.on_events(apply_to(machine, operation).events);
    return apply_to(leader, operation);
  }
  state::Applied only_leader(const state::Operation& operation) { return apply_to(leader, operation); }
  static state::Operation put(const std::string& key) { return config::Put{key, Blob("v"), {}, {}}; }

  /// The leader's checkpoint, installed here.
  void install() {
    state::Machine fresh;
    for (const RowChange& change : state::rows_of_checkpoint(leader)) {
      REQUIRE((change.removed || fresh.load(change.table, change.cells)));
    }
    for (auto packs = leader.take_history(1); !packs.empty(); packs = leader.take_history(1)) {
      for (auto& pack : packs) {
        checkpoints.write({}, {{pack.first, pack.last,
                                [&pack] { return state::encode_history(pack.changes); }, pack.values}});
      }
    }
    checkpoints.sync();
    leader.checkpoint_durable(0);
    REQUIRE(fresh.finish_loading());
    Revision before = machine.revision();
    hub.replacing(fresh);
    machine.swap(fresh);
    hub.replaced(before);
  }
  std::vector<std::string> take_all(WatchId watch) {
    std::vector<std::string> keys;
    for (int told = -1; told != sink.told;) {
      told = sink.told;
      ConfigBatch batch = hub.take_config(watch, 1 << 20);
      REQUIRE_FALSE(batch.ended);
      for (const auto& change : batch.changes) keys.push_back(std::string(change.key()));
      while (!checkpoints.reads.empty()) checkpoints.answer_reads();
      loop.run();
    }
    return keys;
  }
};

using Keys = std::vector<std::string>;

TEST_CASE_METHOD(Fixture,
                 "a watcher that followed gets what came with the checkpoint from its history, once") {
  WatchId watch = hub.open_config({config::KeyRange::prefix("/"), Revision(1)}, sink);
  both(put("/1"));
  CHECK(take_all(watch) == Keys{"/1"});
  only_leader(put("/2"));
  only_leader(put("/3"));
  install();
  while (!checkpoints.reads.empty()) checkpoints.answer_reads();
  loop.run();
  CHECK(take_all(watch) == Keys{"/2", "/3"});
  both(put("/4"));
  loop.run();
  CHECK(take_all(watch) == Keys{"/4"});
}

TEST_CASE_METHOD(Fixture,
                 "what was queued for a watcher before the checkpoint came is not lost or repeated") {
  WatchId watch = hub.open_config({config::KeyRange::prefix("/"), Revision(1)}, sink);
  both(put("/1"));
  both(put("/2"));
  only_leader(put("/3"));
  install();
  both(put("/4"));
  loop.run();
  CHECK(take_all(watch) == Keys{"/1", "/2", "/3", "/4"});
}

TEST_CASE_METHOD(Fixture, "history that was being read when the checkpoint came is asked for again") {
  both(put("/1"));
  // Nothing of it is in memory any more, and the answer of the old checkpoint is on its way.
  machine.freeze();
  while (!machine.take_rows(100).empty()) continue;
  while (!machine.take_history(1).empty()) continue;
  machine.checkpoint_durable(0);
  for (int i = 0; i < 50; ++i) both(put("/x"));
  WatchId watch = hub.open_config({config::KeyRange::one("/1"), Revision(1)}, sink);
  REQUIRE(checkpoints.reads.size() == 1);
  auto old_answer = std::move(checkpoints.reads.front().second);
  checkpoints.reads.clear();
  install();
  old_answer({});
  loop.run();
  CHECK(take_all(watch) == Keys{"/1"});
}

TEST_CASE_METHOD(
    Fixture, "a watcher that followed ends if what it lacks was compacted where the checkpoint comes from") {
  both(state::RaiseFeatureLevel{state::kSupportedLevel});
  WatchId follows = hub.open_config({config::KeyRange::prefix("/"), Revision(2)}, sink);
  WatchId behind = hub.open_config({config::KeyRange::prefix("/"), Revision(2)}, sink);
  both(put("/1"));
  CHECK(take_all(follows) == Keys{"/1"});
  for (const char* key : {"/2", "/3", "/4"}) only_leader(put(key));
  only_leader(state::CompactHistory{Revision(4)});
  install();
  loop.run();
  for (const WatchId watch : {follows, behind}) {
    ConfigBatch batch = hub.take_config(watch, 1 << 20);
    if (watch == behind) {
      // What is queued was right.
      CHECK(batch.changes.size() == 1);
      loop.run();
      batch = hub.take_config(watch, 1 << 20);
    }
    CHECK(batch.changes.empty());
    REQUIRE(batch.ended);
    CHECK(batch.ended->code == Errc::kCompacted);
    CHECK(batch.ended->revision == Revision(4));
  }
}

TEST_CASE_METHOD(Fixture, "a watcher of the future stays there") {
  WatchId watch = hub.open_config({config::KeyRange::prefix("/"), Revision(4)}, sink);
  both(put("/1"));
  only_leader(put("/2"));
  install();
  both(put("/3"));
  loop.run();
  CHECK(sink.told == 0);
  both(put("/4"));
  loop.run();
  CHECK(take_all(watch) == Keys{"/4"});
}

TEST_CASE_METHOD(Fixture,
                 "a registry watcher is told of every instance that differs, and of those that went") {
  LeaseId lease = std::get<state::LeaseGranted>(*both(state::GrantLease{milliseconds(1000)}).reply).lease;
  auto instance = [&](const char* id, std::uint16_t port) {
    registry::Instance made;
    made.id = id;
    made.address = "10.0.0.1";
    made.port = port;
    made.lease = lease;
    return state::RegisterInstance{"web", made};
  };
  both(instance("stays", 1));
  both(instance("moves", 1));
  both(instance("goes", 1));
  WatchId watch = hub.open_registry("web", sink);
  CHECK(hub.take_registry(watch, 9999).changes.size() == 3);
  only_leader(instance("moves", 2));
  only_leader(state::DeregisterInstance{"web", "goes", {}});
  only_leader(instance("comes", 1));
  install();
  loop.run();
  RegistryBatch batch = hub.take_registry(watch, 9999);
  REQUIRE(batch.changes.size() == 3);
  CHECK(batch.changes[0].key.second == "comes");
  CHECK(batch.changes[1].key.second == "goes");
  CHECK(batch.changes[1].instance == nullptr);
  CHECK(batch.changes[2].instance->port == 2);
  CHECK(batch.revision == leader.revision());
}

TEST_CASE_METHOD(Fixture, "a registry watcher is told who was removed, listed again or lost meanwhile") {
  using registry::Health;
  both(state::RaiseFeatureLevel{state::level::kHealth});
  const LeaseId lease =
      std::get<state::LeaseGranted>(*both(state::GrantLease{milliseconds(1000)}).reply).lease;
  state::RegisterInstance wish{"web", {}};
  wish.instance.lease = lease;
  wish.instance.check.remove_after = milliseconds(100);
  for (const char* id : {"back", "out", "still out", "well"}) {
    wish.instance.id = id;
    both(wish);
  }
  for (const char* id : {"back", "still out"}) both(state::MarkInstance{"web", id, Health::kCritical});
  now = ClusterTime(100);
  both(state::ExpireChecks{});
  const WatchId watch = hub.open_registry("web", sink);
  CHECK(hub.take_registry(watch, 9999).changes.size() == 2);

  only_leader(state::MarkInstance{"web", "back"});
  only_leader(state::MarkInstance{"web", "out", Health::kCritical});
  only_leader(state::MarkInstance{"web", "still out", Health::kCritical, "another reason"});
  now = ClusterTime(200);
  only_leader(state::ExpireChecks{});
  const bool is_lost = GENERATE(false, true);
  if (is_lost) only_leader(state::EndLeases{{lease}});
  install();
  const RegistryBatch batch = hub.take_registry(watch, 9999);
  Keys told;
  for (const auto& change : batch.changes) told.push_back((change.instance ? "+" : "-") + change.key.second);
  CHECK(told == (is_lost ? Keys{"-out", "-well"} : Keys{"+back", "-out"}));
  CHECK(batch.lost.size() == (is_lost ? 4 : 0));
}

TEST_CASE_METHOD(Fixture, "a registry watcher is notified when a snapshot deregisters a lost instance") {
  both(state::RaiseFeatureLevel{state::level::kRouting});
  state::RegisterInstance wish{"web", {}};
  wish.instance.lease =
      std::get<state::LeaseGranted>(*both(state::GrantLease{milliseconds(1000)}).reply).lease;
  for (const char* id : {"a", "b"}) {
    wish.instance.id = id;
    both(wish);
  }
  both(state::EndLeases{{wish.instance.lease}});
  const WatchId watch = hub.open_registry("web", sink);
  loop.run();
  CHECK(hub.take_registry(watch, 9999).lost == Keys{"a", "b"});
  const int notified = sink.told;

  only_leader(state::DeregisterInstance{"web", "a", {}});
  install();
  loop.run();
  CHECK(sink.told == notified + 1);
  CHECK(hub.take_registry(watch, 9999).lost == Keys{"b"});
}

TEST_CASE_METHOD(Fixture, "a watch of claims receives a snapshot of an installed image") {
  const LeaseId lease =
      std::get<state::LeaseGranted>(*both(state::GrantLease{milliseconds(1000)}).reply).lease;
  const WatchId watch = hub.open_claims(1, sink);
  loop.run();
  CHECK(hub.take_claims(watch).claims.empty());

  only_leader(lock::Acquire{"a", lease, lock::Mode::kExclusive, "", true, {}, std::uint64_t{1} << 32});
  install();
  loop.run();
  CHECK(sink.told == 2);
  const ClaimsBatch batch = hub.take_claims(watch);
  CHECK(batch.snapshot.value_or(Revision()) == leader.revision());
  REQUIRE(batch.claims.size() == 1);
  CHECK(batch.claims.front().token.value() == Token(1));
}

}  // namespace
}  // namespace holdfast::node
