#include <optional>
#include <string>
#include <vector>

#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/watch.pb.h"
#include "tests/catch.h"
#include "tests/rpc/etcd/grpc_server.h"

/// Calls with `hasleader: true`, which etcd's clients send to be told when there is no leader.
namespace holdfast::test {
namespace {

namespace pb = ::etcdserverpb;
using rpc::etcd::Status;
using rpc::etcd::refusals::kNoLeader;

constexpr GrpcClient::Metadata kNeedsLeader{{}, true};

/// A member that may lose the two others.
struct LeaderLoss {
  explicit LeaderLoss(milliseconds patience)
      : cluster(3, {.leader_patience = patience}),
        member(cluster.follower()),
        server(cluster, member),
        client(server.connect()) {}

  void lose_the_others() {
    for (auto& other : cluster.members) {
      if (other.get() != &member) other->kill();
    }
    REQUIRE(cluster.run_until([&] { return !member.node->leader(); }));
  }
  /// A watch of the key "a" from revision 1 on.
  void watch() {
    const auto stream = client->begin(
        "/etcdserverpb.Watch/Watch",
        {[this](std::string_view bytes) { REQUIRE(told.emplace_back().ParseFromString(std::string(bytes))); },
         [this](const Status& status) { ended = status; }},
        kNeedsLeader);
    pb::WatchRequest request;
    request.mutable_create_request()->set_key("a");
    request.mutable_create_request()->set_start_revision(1);
    client->send(stream, request);
  }
  kj::Promise<Status> put() {
    pb::PutRequest request;
    request.set_key("a");
    return client->ask("/etcdserverpb.KV/Put", request, written, kNeedsLeader);
  }

  Cluster cluster;
  Member& member;
  GrpcServer server;
  std::unique_ptr<GrpcClient> client;
  std::vector<pb::WatchResponse> told;
  std::optional<Status> ended;  ///< the watch
  pb::PutResponse written;
};

}  // namespace

TEST_CASE("what begins while a leader is elected goes on, and is told every change") {
  LeaderLoss world(std::chrono::minutes(1));
  world.lose_the_others();
  world.watch();
  auto put = world.put();
  REQUIRE(world.cluster.run_until([&] { return !world.told.empty() || world.ended; }));
  REQUIRE_FALSE(world.ended);
  CHECK(world.told.front().created());
  world.cluster.members[world.member.id.value() % 3]->come_back();
  REQUIRE(world.cluster.wait(kj::mv(put)).is_ok());
  REQUIRE(world.cluster.run_until([&] { return world.told.size() > 1 || world.ended; }));
  REQUIRE_FALSE(world.ended);
  REQUIRE(world.told[1].events_size() == 1);
  CHECK(world.told[1].events(0).kv().mod_revision() == world.written.header().revision());
}

TEST_CASE("streams end when there is no leader for long, old ones and new ones; other calls at once") {
  LeaderLoss world(milliseconds(300));
  if (GENERATE(true, false)) {
    world.watch();
    REQUIRE(world.cluster.run_until([&] { return !world.told.empty(); }));
    world.lose_the_others();
  } else {
    world.lose_the_others();
    world.watch();
  }
  REQUIRE(world.cluster.run_until([&] { return world.ended.has_value(); }));
  CHECK(*world.ended == kNoLeader.status());
  CHECK(world.cluster.wait(world.put()) == kNoLeader.status());
  // Who does not ask for a leader is served with what this member has.
  pb::RangeRequest get;
  get.set_key("a");
  get.set_serializable(true);
  pb::RangeResponse found;
  CHECK(world.cluster.wait(world.client->ask("/etcdserverpb.KV/Range", get, found)).is_ok());
}

}  // namespace holdfast::test
