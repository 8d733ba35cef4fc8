#include "node/watch/watch_hub.h"

#include "base/limits.h"
#include "node/watch/registry_watchers.h"
#include "state/command.h"
#include "tests/catch.h"
#include "tests/node/fake_world.h"

namespace holdfast::node {
namespace {

struct Sink final : WatchSink {
  void ready() override { ++told; }
  int told = 0;
};

using Keys = std::vector<std::string>;

struct Fixture {
  FakeLoop loop;
  FakeCheckpoints checkpoints;
  state::Machine machine;
  WatchHub hub{machine, checkpoints, loop};
  Sink sink;
  ClusterTime now{0};

  state::Applied apply(state::Operation operation) {
    Result<Blob> command = state::encode({{}, now, std::move(operation)});
    state::Applied applied = machine.apply(machine.applied().next(), *command);
    hub.on_events(applied.events);
    return applied;
  }
  void put(const std::string& key, std::size_t bytes = 3) {
    apply(config::Put{key, Blob(std::string(bytes, 'v')), {}, {}});
  }
  LeaseId lease() {
    return std::get<state::LeaseGranted>(*apply(state::GrantLease{milliseconds(1000)}).reply).lease;
  }
  void write_checkpoint(std::size_t keep_bytes) {
    machine.freeze();
    while (!machine.take_rows(100).empty()) continue;
    for (auto packs = machine.take_history(1); !packs.empty(); packs = machine.take_history(1)) {
      for (auto& pack : packs)
        checkpoints.write({}, {{pack.first, pack.last,
                                [&pack] { return state::encode_history(pack.changes); }, pack.values}});
    }
    checkpoints.sync();
    machine.checkpoint_durable(keep_bytes);
  }
  /// "key@revision" of everything that can be taken, told or not.
  Keys take_all(WatchId watch, std::size_t most_bytes = 1 << 20) {
    Keys keys;
    for (int told = -1; told != sink.told;) {
      told = sink.told;
      ConfigBatch batch = hub.take_config(watch, most_bytes);
      REQUIRE_FALSE(batch.ended);
      for (const auto& change : batch.changes) {
        keys.push_back(std::string(change.key()) + "@" + std::to_string(change.revision().value()));
        CHECK(change.revision() < batch.next);
      }
      while (!checkpoints.reads.empty()) checkpoints.answer_reads();
      loop.run();
    }
    return keys;
  }
};

/// Takes when it is told, and closes another watch if it is to.
struct TakingSink final : WatchSink {
  explicit TakingSink(WatchHub& hub_in) : hub(hub_in) {}
  void ready() override {
    ++told;
    taken += hub.take_config(watch, 1 << 20).changes.size();
    if (closes) hub.close(std::exchange(closes, 0));
  }
  WatchHub& hub;
  WatchId watch = 0;
  WatchId closes = 0;
  int told = 0;
  std::size_t taken = 0;
};

TEST_CASE_METHOD(Fixture,
                 "many watchers of a key are told over several turns, and may take and close at once") {
  constexpr std::size_t kWatchers = 1'000;
  std::vector<std::unique_ptr<TakingSink>> sinks;
  for (std::size_t i = 0; i < kWatchers; ++i) {
    sinks.push_back(std::make_unique<TakingSink>(hub));
    sinks.back()->watch = hub.open_config({config::KeyRange::one("/a"), Revision(1)}, *sinks.back());
  }
  loop.run();
  for (auto& each : sinks) each->told = 0;
  // The first closes the one behind it, which is told in the same turn, and the last but one, in a later
  // turn.
  sinks[0]->closes = sinks[1]->watch;
  sinks[2]->closes = sinks[kWatchers - 2]->watch;
  put("/a");
  put("/a");
  loop.run();
  for (std::size_t i = 0; i < kWatchers; ++i) {
    const bool closed = i == 1 || i == kWatchers - 2;
    CHECK(sinks[i]->told == (closed ? 0 : 1));
    CHECK(sinks[i]->taken == (closed ? 0 : 2));
  }
}

TEST_CASE_METHOD(Fixture, "watches of one place are told next to each other, whenever they were opened") {
  struct Noting final : WatchSink {
    void ready() override { order->push_back(place); }
    std::vector<WatchPlace>* order = nullptr;
    WatchPlace place = 0;
  };
  constexpr std::size_t kPlaces = 3;
  constexpr std::size_t kOfEach = 4;
  std::vector<WatchPlace> order;
  std::vector<WatchPlace> places;
  for (std::size_t i = 0; i < kPlaces; ++i) places.push_back(hub.new_place());
  std::vector<Noting> sinks(kPlaces * kOfEach);
  for (std::size_t i = 0; i < sinks.size(); ++i) {
    sinks[i].order = &order;
    sinks[i].place = places[i % kPlaces];
    hub.open_config({config::KeyRange::one("/a"), Revision(1)}, sinks[i], sinks[i].place);
  }
  loop.run();
  order.clear();
  put("/a");
  loop.run();
  REQUIRE(order.size() == sinks.size());
  for (std::size_t i = 0; i < order.size(); ++i) CHECK(order[i] == places[i / kOfEach]);
}

TEST_CASE_METHOD(Fixture, "a watcher is told on a later turn, once until it takes") {
  WatchId watch = hub.open_config({config::KeyRange::prefix("/a"), Revision(1)}, sink);
  put("/a/1");
  put("/b/1");
  put("/a/2");
  CHECK(sink.told == 0);
  loop.run();
  CHECK(sink.told == 1);
  ConfigBatch batch = hub.take_config(watch, 1 << 20);
  REQUIRE(batch.changes.size() == 2);
  CHECK(batch.changes[0].key() == "/a/1");
  CHECK(batch.next == machine.revision().next());
  put("/a/3");
  loop.run();
  CHECK(sink.told == 2);
}

TEST_CASE_METHOD(Fixture, "exact keys, prefixes and other ranges each get what is theirs") {
  Sink one, prefix, range, all;
  WatchId watch_one = hub.open_config({config::KeyRange::one("/a"), Revision(1)}, one);
  WatchId watch_prefix = hub.open_config({config::KeyRange::prefix("/a"), Revision(1)}, prefix);
  WatchId watch_range = hub.open_config({{"/a/1", "/b"}, Revision(1)}, range);
  WatchId watch_all = hub.open_config({config::KeyRange::prefix(""), Revision(1)}, all);
  for (const char* key : {"/a", "/a/1", "/b", "/"}) put(key);
  CHECK(hub.take_config(watch_one, 9999).changes.size() == 1);
  CHECK(hub.take_config(watch_prefix, 9999).changes.size() == 2);
  CHECK(hub.take_config(watch_range, 9999).changes.size() == 1);
  CHECK(hub.take_config(watch_all, 9999).changes.size() == 4);
}

TEST_CASE_METHOD(Fixture, "a watch resumes from what is in memory") {
  for (int i = 0; i < 5; ++i) put("/a" + std::to_string(i));
  WatchId watch = hub.open_config({config::KeyRange::prefix("/"), Revision(3)}, sink);
  loop.run();
  CHECK(take_all(watch) == Keys{"/a2@3", "/a3@4", "/a4@5"});
  CHECK(checkpoints.reads.empty());
}

TEST_CASE_METHOD(Fixture,
                 "a watch resumes from the checkpoint, and goes on in memory without gap or duplicate") {
  put("/a1");
  put("/a2");
  write_checkpoint(1 << 20);
  put("/a3");
  write_checkpoint(0);
  put("/a4");
  // Memory may let go of what is in the checkpoint in small steps; in the end it does.
  for (int i = 0; i < 50 && machine.history().first_in_memory() <= Revision(3); ++i) put("/x");
  REQUIRE(machine.history().first_in_memory() > Revision(3));
  WatchId watch = hub.open_config({config::KeyRange::prefix("/a"), Revision(2)}, sink);
  CHECK(checkpoints.reads.size() == 1);
  while (!checkpoints.reads.empty()) checkpoints.answer_reads();
  loop.run();
  CHECK(sink.told == 1);
  put("/a5");
  Keys keys = take_all(watch);
  REQUIRE(keys.size() == 4);
  CHECK(Keys(keys.begin(), keys.end() - 1) == Keys{"/a2@2", "/a3@3", "/a4@4"});
  CHECK(keys.back().substr(0, 3) == "/a5");
}

TEST_CASE_METHOD(Fixture, "a watcher that was behind follows once it has caught up") {
  put("/a1");
  WatchId watch = hub.open_config({config::KeyRange::prefix("/"), Revision(1)}, sink);
  loop.run();
  CHECK(take_all(watch) == Keys{"/a1@1"});
  put("/a2");
  loop.run();
  CHECK(take_all(watch) == Keys{"/a2@2"});
}

TEST_CASE_METHOD(Fixture, "a future revision waits, and what comes before it is not told") {
  WatchId watch = hub.open_config({config::KeyRange::prefix("/"), Revision(3)}, sink);
  CHECK(hub.take_config(watch, 9999).next == Revision(3));
  for (int i = 1; i <= 4; ++i) put("/a" + std::to_string(i));
  loop.run();
  CHECK(take_all(watch) == Keys{"/a3@3", "/a4@4"});
}

TEST_CASE_METHOD(Fixture, "a slow watcher's queue is dropped over its bound, and nothing is lost") {
  WatchId watch = hub.open_config({config::KeyRange::prefix("/a"), Revision(1)}, sink);
  Keys expected;
  for (int i = 1; i <= 30; ++i) {
    put("/a" + std::to_string(i), limits::kMaxWatchQueueBytes / 10);
    expected.push_back("/a" + std::to_string(i) + "@" + std::to_string(i));
    if (i == 3) {
      loop.run();
      CHECK(hub.take_config(watch, 1).changes.size() == 1);
    }
  }
  loop.run();
  expected.erase(expected.begin());
  CHECK(take_all(watch, limits::kMaxWatchQueueBytes / 4) == expected);
}

TEST_CASE_METHOD(Fixture, "a revision is never split over two batches") {
  for (int i = 0; i < 5; ++i) put("/a" + std::to_string(i), 1000);
  WatchId watch = hub.open_config({config::KeyRange::prefix("/a"), Revision(6)}, sink);
  apply(config::Delete{config::KeyRange::prefix("/a"), {}});
  put("/a9");
  CHECK(hub.take_config(watch, 1).changes.size() == 5);
  CHECK(hub.take_config(watch, 1).changes.size() == 1);

  WatchId late = hub.open_config({config::KeyRange::prefix("/a"), Revision(6)}, sink);
  CHECK(hub.take_config(late, 1).changes.size() == 5);
}

TEST_CASE_METHOD(Fixture, "a long history of others is passed over in bounded steps") {
  for (int i = 0; i < 3000; ++i) put("/other");
  put("/a");
  WatchId watch = hub.open_config({config::KeyRange::one("/a"), Revision(1)}, sink);
  ConfigBatch first = hub.take_config(watch, 9999);
  CHECK(first.changes.empty());
  CHECK(first.next > Revision(1));
  CHECK(first.next < Revision(3001));
  loop.run();
  CHECK(take_all(watch) == Keys{"/a@3001"});
}

TEST_CASE_METHOD(Fixture, "a closed watch is told nothing, whatever was under way") {
  put("/a");
  write_checkpoint(0);
  for (int i = 0; i < 50; ++i) put("/x");
  WatchId watch = hub.open_config({config::KeyRange::prefix("/"), Revision(1)}, sink);
  hub.close(watch);
  checkpoints.answer_reads();
  put("/a");
  loop.run();
  CHECK(sink.told == 0);
}

TEST_CASE_METHOD(Fixture, "ten thousand watchers of one key and a thousand prefixes all hear of it once") {
  std::vector<WatchId> watches;
  for (int i = 0; i < 10000; ++i) {
    watches.push_back(hub.open_config({config::KeyRange::one("/hot"), Revision(1)}, sink));
  }
  for (int i = 0; i < 1000; ++i) {
    hub.open_config({config::KeyRange::prefix("/p" + std::to_string(i)), Revision(1)}, sink);
  }
  put("/hot");
  loop.run();
  CHECK(sink.told == 10000);
  CHECK(hub.take_config(watches.back(), 9999).changes.size() == 1);
}

TEST_CASE_METHOD(Fixture, "a registry watcher gets every instance, then the newest state of what changed") {
  registry::Instance instance;
  instance.lease = lease();
  auto place = [&](const char* service, const char* id, std::uint16_t port) {
    instance.id = id;
    instance.address = "10.0.0.1";
    instance.port = port;
    apply(state::RegisterInstance{service, instance});
  };
  place("web", "w1", 1);
  place("web", "w2", 1);
  place("db", "d1", 1);
  WatchId web = hub.open_registry("web", sink);
  Sink all_sink, empty_sink;
  WatchId all = hub.open_registry("", all_sink);
  WatchId none = hub.open_registry("queue", empty_sink);

  RegistryBatch first = hub.take_registry(web, 1);
  CHECK(first.changes.size() == 1);
  CHECK_FALSE(first.complete);
  RegistryBatch second = hub.take_registry(web, 1);
  CHECK(second.complete);
  CHECK(hub.take_registry(all, 9999).changes.size() == 3);
  loop.run();
  CHECK(empty_sink.told == 1);
  CHECK(hub.take_registry(none, 9999).complete);

  place("web", "w1", 2);
  place("web", "w1", 3);
  apply(state::DeregisterInstance{"web", "w2", {}});
  RegistryBatch news = hub.take_registry(web, 9999);
  REQUIRE(news.changes.size() == 2);
  CHECK(news.changes[0].instance->port == 3);
  CHECK(news.changes[1].instance == nullptr);
  CHECK(news.changes[1].key.second == "w2");
  CHECK(news.changes[1].revision == machine.revision());
  CHECK(news.revision == machine.revision());
}

TEST_CASE_METHOD(Fixture, "only a service with many watchers and frequent changes is paced") {
  registry::Instance instance;
  instance.lease = lease();
  instance.address = "10.0.0.1";
  const int watchers = GENERATE(40, 200, 5000);
  const Duration pause = watchers == 40    ? Duration(0)
                         : watchers == 200 ? milliseconds(100)
                                           : milliseconds(500);
  Sink others;
  const WatchId watch = hub.open_registry("web", sink);
  for (int i = 1; i < watchers; ++i) hub.open_registry("web", others);
  // Returns the number of changes that the watcher was notified of.
  const auto receive = [&] {
    hub.run();
    loop.run();
    return std::exchange(sink.told, 0) > 0 ? hub.take_registry(watch, 9999).changes.size() : 0;
  };
  const auto change = [&] {
    instance.id += "x";
    apply(state::RegisterInstance{"web", instance});
    return receive();
  };
  receive();
  for (int round = 0; round < 2; ++round) {
    loop.pass(3 * pause);
    CHECK(change() == 1);
    CHECK(change() == 1);
    if (pause == Duration(0)) continue;
    CHECK(change() + change() + change() == 0);
    CHECK(hub.due() == loop.now() + pause);
    loop.pass(pause - Duration(1));
    CHECK(receive() == 0);
    loop.pass(Duration(1));
    CHECK(receive() == 3);
  }
  CHECK(hub.due() == kNever);
}

TEST_CASE_METHOD(Fixture, "a registry watcher that takes nothing remembers no instance that came and went") {
  registry::Instance instance;
  instance.lease = lease();
  instance.address = "10.0.0.1";
  instance.id = "told";
  apply(state::RegisterInstance{"web", instance});
  RegistryWatchers watchers(machine, loop, {}, [](WatchId) {});
  auto hear = [&](const state::Events& events) {
    for (const registry::Change& change : events.instances) watchers.on_change(change);
  };
  watchers.open(1, {"web"});
  watchers.open(2, {});
  CHECK(watchers.take(1, 9999).changes.size() == 1);

  for (int i = 0; i < 100; ++i) {
    instance.id = std::to_string(i);
    hear(apply(state::RegisterInstance{"web", instance}).events);
    hear(apply(state::RegisterInstance{"web", instance}).events);
    hear(apply(state::DeregisterInstance{"web", instance.id, {}}).events);
  }
  CHECK(watchers.log_size(1) == 1);
  CHECK(watchers.log_size(2) == 0);

  // Gone, back, and gone again: it was told of it, so it must hear that it is gone.
  instance.id = "told";
  hear(apply(state::DeregisterInstance{"web", "told", {}}).events);
  hear(apply(state::RegisterInstance{"web", instance}).events);
  hear(apply(state::DeregisterInstance{"web", "told", {}}).events);
  CHECK(watchers.take(2, 9999).changes.empty());  // nobody ever told this one of it
  RegistryBatch news = watchers.take(1, 9999);
  REQUIRE(news.changes.size() == 1);
  CHECK(news.changes[0].instance == nullptr);
  CHECK(news.changes[0].key.second == "told");
  CHECK(news.changes[0].revision == machine.revision());
  CHECK(watchers.log_size(1) == 0);
}

TEST_CASE_METHOD(Fixture, "a registry watcher hears of a removed instance once, and again when it is back") {
  using registry::Health;
  apply(state::RaiseFeatureLevel{state::level::kHealth});
  state::RegisterInstance wish{"web", {}, {}, true};
  wish.instance.check = {
      .kind = registry::Check::Kind::kTtl, .interval = milliseconds(1000), .remove_after = milliseconds(100)};
  for (const char* id : {"a", "b"}) {
    wish.instance.id = id;
    apply(wish);
  }
  const auto news = [this](WatchId watch) {
    std::string told;
    for (const InstanceChange& change : hub.take_registry(watch, 9999).changes)
      told += (change.instance ? "+" : "-") + change.key.second;
    return told;
  };
  const WatchId early = hub.open_registry("web", sink);
  CHECK(news(early) == "+a+b");
  const WatchId slow = hub.open_registry("web", sink);
  apply(state::MarkInstance{"web", "a", Health::kCritical});
  now = ClusterTime(100);
  apply(state::ExpireChecks{});
  CHECK(news(early) == "-a");
  CHECK(news(slow) == "+b");
  const WatchId late = hub.open_registry("", sink);
  CHECK(news(late) == "+b");

  apply(state::MarkInstance{"web", "a", Health::kCritical, "another reason"});
  apply(state::MarkInstance{"web", "b"});
  for (const WatchId watch : {early, slow, late}) CHECK(news(watch).empty());
  apply(state::MarkInstance{"web", "a"});
  for (const WatchId watch : {early, slow, late}) CHECK(news(watch) == "+a");
}

TEST_CASE_METHOD(Fixture, "a routable watch follows the routing rule") {
  using registry::Health;
  apply(state::RaiseFeatureLevel{state::level::kRouting});
  state::RegisterInstance wish{"web", {}, {}, true};
  wish.instance.health = Health::kCritical;
  for (const char* id : {"a", "b", "c"}) {
    wish.instance.id = id;
    apply(wish);
  }
  const WatchId watch = hub.open_registry("web", sink, true);
  const auto expect = [&](const std::string& changes, Routing routing) {
    const RegistryBatch batch = hub.take_registry(watch, 9999);
    std::string told;
    for (const InstanceChange& change : batch.changes) {
      const char* const gone = change.unroutable ? "~" : "-";
      told += (change.instance ? "+" : gone) + change.key.second;
    }
    CHECK(told == changes);
    CHECK(batch.routing == routing);
  };
  expect("", Routing::kUnavailable);
  for (const char* id : {"a", "b"}) apply(state::MarkInstance{"web", id});
  expect("+a+b", Routing::kHealthy);
  apply(state::MarkInstance{"web", "a", Health::kCritical});
  expect("~a", Routing::kHealthy);
  apply(state::MarkInstance{"web", "b", Health::kCritical});
  expect("+a+b", Routing::kFailingOpen);
  apply(state::MarkInstance{"web", "c"});
  expect("~a~b+c", Routing::kHealthy);
  apply(state::DeregisterInstance{"web", "c", {}});
  expect("+a+b-c", Routing::kFailingOpen);
}

TEST_CASE_METHOD(Fixture, "the watcher of an empty service is told who was lost, as far as a message goes") {
  constexpr std::size_t kInstances = 1100;
  apply(state::RaiseFeatureLevel{state::level::kHealth});
  state::RegisterInstance wish{"web", {}};
  wish.instance.lease = lease();
  const std::size_t id_bytes = GENERATE(std::size_t{8}, limits::kMaxNameBytes);
  for (std::size_t i = 0; i < kInstances; ++i) {
    wish.instance.id = std::to_string(i);
    wish.instance.id.resize(id_bytes, 'x');
    apply(wish);
  }
  const WatchId watch = hub.open_registry("web", sink);
  CHECK(hub.take_registry(watch, SIZE_MAX).lost.empty());
  apply(state::EndLeases{{wish.instance.lease}});
  CHECK(hub.take_registry(watch, 1).lost.empty());
  const Keys lost = hub.take_registry(watch, SIZE_MAX).lost;
  CHECK(lost.size() >= (id_bytes == 8 ? kInstances : 1000));
  CHECK(lost.size() * id_bytes <= limits::kMaxReadPageBytes);
  CHECK(hub.take_registry(hub.open_registry("web", sink), 1).lost == lost);
  CHECK(hub.take_registry(hub.open_registry("", sink), 1).lost.empty());
}

}  // namespace
}  // namespace holdfast::node
