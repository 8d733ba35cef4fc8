#include "tests/rpc/calls.h"

/// Watches that go on at another member, or at what seems to be one. docs/internals/design.md#epochs
namespace holdfast::test {
namespace {

constexpr std::uint64_t kCluster = 7;

struct Seen {
  std::size_t changes = 0;
  std::size_t calls = 0;
  std::uint64_t next = 0;
  std::uint64_t epoch = 0;
};

class Watcher final : public schema::Config::Watcher::Server {
 public:
  explicit Watcher(Seen& seen) : seen_(seen) {}
  kj::Promise<void> changes(ChangesContext context) override {
    ++seen_.calls;
    seen_.changes += context.getParams().getChanges().size();
    seen_.next = context.getParams().getNextRevision();
    seen_.epoch = context.getParams().getEpoch();
    return kj::READY_NOW;
  }
  kj::Promise<void> ended(EndedContext) override { return kj::READY_NOW; }

 private:
  Seen& seen_;
};

struct Position {
  std::uint64_t cluster = 0;
  std::uint64_t revision = 0;
  std::uint64_t epoch = 0;
};

auto watch_request(schema::Config::Client config, std::uint64_t from, const Position& at, Seen& seen) {
  auto request = config.watchRequest();
  request.initCall().setTimeoutMs(3000);
  request.initRange().setBegin(as_data("a"));
  request.getRange().setEnd(as_data("b"));
  request.setStartRevision(from);
  request.setWatcher(kj::heap<Watcher>(seen));
  auto position = request.initSeen();
  position.setClusterId(at.cluster);
  position.setRevision(at.revision);
  position.setEpoch(at.epoch);
  return request;
}

void reach_newest_level(Cluster& cluster) {
  REQUIRE(cluster.run_until([&] {
    return std::all_of(cluster.members.begin(), cluster.members.end(), [](const auto& member) {
      return member->node->machine().feature_level() == state::kSupportedLevel;
    });
  }));
}

}  // namespace

TEST_CASE("a watch goes on only where its past is the cluster's") {
  Cluster cluster(3);
  reach_newest_level(cluster);
  auto config = cluster.connect(cluster.leader()).configRequest().send().getConfig();
  Seen first;
  const auto opened = cluster.call(watch_request(config, 0, {}, first));
  REQUIRE(error_of(opened));
  CHECK(opened.getOutcome().getOk().getSeen().getClusterId() == kCluster);
  const auto newest = put(cluster, config, "a", "1");
  REQUIRE(cluster.run_until([&] { return first.changes == 1; }));
  CHECK(first.epoch != 0);

  auto elsewhere = cluster.connect(cluster.follower()).configRequest().send().getConfig();
  const auto go_on = [&](const Position& at) {
    Seen seen;
    return error_of(cluster.call(watch_request(elsewhere, at.revision + 1, at, seen)));
  };
  CHECK(go_on({kCluster, newest, first.epoch}));
  CHECK(go_on({0, newest + 100, 0}));  // typed, perhaps in the future
  for (const Position& other :
       {Position{kCluster, newest, first.epoch ^ 2}, Position{kCluster, newest + 1, first.epoch},
        Position{kCluster + 1, newest, 0}}) {
    const auto refused = go_on(other);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Errc::kHistoryChanged);
  }
}

TEST_CASE("a member that lags is waited for") {
  Seen seen;
  Cluster cluster(3);
  reach_newest_level(cluster);
  Member& follower = cluster.follower();
  auto config = cluster.connect(cluster.leader()).configRequest().send().getConfig();
  auto elsewhere = cluster.connect(follower).configRequest().send().getConfig();
  follower.lags = true;
  const Revision newest(put(cluster, config, "a", "1"));
  REQUIRE(follower.node->machine().revision() < newest);

  const Position at{kCluster, newest.value(), cluster.leader().node->machine().epochs().at(newest)};
  auto opened = watch_request(elsewhere, newest.value() + 1, at, seen).send();
  // A connection's calls start in order, so the watch has arrived when this read returns.
  auto local_read = get_request(elsewhere, "a", "b");
  local_read.getGet().setSerializable(true);
  REQUIRE(error_of(cluster.call(local_read)));
  CHECK(follower.node->held().watches == 0);

  follower.catch_up();
  using Response = capnp::Response<schema::Config::WatchResults>;
  REQUIRE(error_of(cluster.wait(kj::Promise<Response>(kj::mv(opened)))));
  CHECK(follower.node->machine().revision() >= newest);
}

TEST_CASE("each leader adds to the history in an epoch of its own") {
  Cluster cluster(3);
  reach_newest_level(cluster);
  Member& former = cluster.leader();
  Member& next = cluster.follower();
  auto config = cluster.connect(former).configRequest().send().getConfig();
  const auto before = put(cluster, config, "a", "1");
  REQUIRE(cluster.run_until([&] { return next.node->machine().revision() == Revision(before); }));
  former.node->transfer_leadership(next.id, milliseconds(3000), [](const Result<void>&) {});
  REQUIRE(cluster.run_until([&] { return next.node->is_leader(); }));
  const auto after = put(cluster, config, "a", "2");
  const state::Epochs& epochs = next.node->machine().epochs();
  CHECK(epochs.at(Revision(before)) != 0);
  CHECK(epochs.at(Revision(after)) != 0);
  CHECK(epochs.at(Revision(before)) != epochs.at(Revision(after)));
}

TEST_CASE("a leader that was refused its first command begins its epoch with the next") {
  Cluster cluster(3);
  reach_newest_level(cluster);
  // The first leader has begun an epoch when it announced the members.
  Member& leader = cluster.follower();
  cluster.leader().node->transfer_leadership(leader.id, milliseconds(3000), [](const Result<void>&) {});
  REQUIRE(cluster.run_until([&] { return leader.node->is_serving_leader(); }));
  Member& hangs = cluster.follower();
  const state::Epochs& epochs = leader.node->machine().epochs();
  const std::uint64_t first_epoch = epochs.at(leader.node->machine().revision().next());
  hangs.alive = false;
  leader.node->transfer_leadership(hangs.id, milliseconds(3000), [](const Result<void>&) {});
  REQUIRE(leader.node->status().transferring);
  // It is asked again until the transfer is given up, or another leads.
  const auto revision = put(cluster, cluster.connect(leader).configRequest().send().getConfig(), "a", "1");
  CHECK(epochs.at(Revision(revision)) != first_epoch);
}

TEST_CASE("a watch that finds nothing in a long history hears once how far it has come") {
  Cluster cluster;
  reach_newest_level(cluster);
  auto config = cluster.connect(cluster.leader()).configRequest().send().getConfig();
  std::uint64_t newest = 0;
  for (int i = 0; i < 10; ++i) newest = put(cluster, config, "z", std::to_string(i));
  Seen seen;
  const auto opened = cluster.call(watch_request(config, 1, {}, seen));
  REQUIRE(error_of(opened));
  REQUIRE(cluster.run_until([&] { return seen.calls > 0; }));
  CHECK(seen.next == newest + 1);
  CHECK(seen.epoch == cluster.leader().node->machine().epochs().at(Revision(newest)));
  for (int i = 0; i < 10; ++i) put(cluster, config, "z", std::to_string(i));
  put(cluster, config, "a", "at last");
  REQUIRE(cluster.run_until([&] { return seen.changes == 1; }));
  CHECK(seen.calls == 2);
}

TEST_CASE("a registry's watch goes on only in its own cluster") {
  class Nobody final : public schema::Registry::Watcher::Server {};
  Cluster cluster;
  auto registry = cluster.connect(cluster.leader()).registryRequest().send().getRegistry();
  for (const std::uint64_t id : {std::uint64_t{0}, kCluster, kCluster + 1}) {
    auto request = registry.watchRequest();
    request.setClusterId(id);
    request.setWatcher(kj::heap<Nobody>());
    const auto opened = error_of(cluster.call(request));
    CHECK(bool(opened) == (id != kCluster + 1));
  }
}

TEST_CASE("the pages of a read are all of one history") {
  Cluster cluster;
  reach_newest_level(cluster);
  auto config = cluster.connect(cluster.leader()).configRequest().send().getConfig();
  for (const char* key : {"a1", "a2", "a3"}) put(cluster, config, key, "v");
  const auto results = cluster.call(get_request(config, "a", "b"));
  const auto first = results.getOutcome().getOk();
  CHECK(first.getEpoch() != 0);
  const auto next_page = [&](std::uint64_t epoch) {
    auto request = get_request(config, "a2", "b");
    request.getGet().setRevision(first.getRevision());
    request.getGet().setEpoch(epoch);
    return error_of(cluster.call(request));
  };
  CHECK(next_page(first.getEpoch()));
  const auto refused = next_page(first.getEpoch() ^ 2);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::kCompacted);
}

}  // namespace holdfast::test
