#include <optional>
#include <string>
#include <vector>

#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/locks.pb.h"
#include "rpc/protocols/etcd/api/watch.pb.h"
#include "tests/catch.h"
#include "tests/rpc/etcd/grpc_server.h"

namespace holdfast::test {

namespace {

namespace pb = ::etcdserverpb;
using rpc::etcd::Code;
using rpc::etcd::Status;

constexpr std::string_view kPut = "/etcdserverpb.KV/Put";
constexpr std::string_view kRange = "/etcdserverpb.KV/Range";

pb::PutRequest put(const std::string& key, const std::string& value) {
  pb::PutRequest request;
  request.set_key(key);
  request.set_value(value);
  return request;
}

}  // namespace

TEST_CASE("over gRPC a large value comes back whole, and many calls at once have an answer each") {
  Cluster cluster;
  GrpcServer server(cluster);
  const auto client = server.connect();
  const std::string large(1'400'000, 'x');
  pb::PutResponse done;
  REQUIRE(cluster.wait(client->ask(kPut, put("large", large), done)).is_ok());
  pb::RangeRequest get;
  get.set_key("large");
  std::vector<pb::RangeResponse> found(50);
  std::vector<kj::Promise<Status>> asked;
  for (std::size_t i = 0; i < found.size(); ++i) {
    get.set_range_end(i % 2 == 0 ? "" : "m");
    asked.push_back(client->ask(kRange, get, found[i]));
  }
  for (std::size_t i = 0; i < found.size(); ++i) {
    CAPTURE(i);
    REQUIRE(cluster.wait(kj::mv(asked[i])).is_ok());
    REQUIRE(found[i].kvs_size() == 1);
    CHECK((found[i].kvs(0).value() == large));
    CHECK(found[i].count() == 1);
    CHECK(found[i].header().revision() == done.header().revision());
  }
}

TEST_CASE("over gRPC a call has as long as its caller waits") {
  Cluster cluster(3);
  GrpcServer server(cluster);
  const auto client = server.connect();
  pb::PutResponse done;
  REQUIRE(cluster.wait(client->ask(kPut, put("k", "v"), done)).is_ok());
  Member& asked = cluster.leader();
  for (const auto& member : cluster.members) {
    if (member.get() != &asked) member->kill();
  }
  const Status status = cluster.wait(client->ask(kPut, put("k", "w"), done, milliseconds(300)));
  CHECK(status == rpc::etcd::refusals::kTimedOut.status());
}

TEST_CASE("an event that is sent in pieces is complete before its gRPC stream ends") {
  Cluster cluster;
  GrpcServer server(cluster);
  const auto client = server.connect();
  std::optional<Status> ended;
  std::vector<pb::WatchResponse> received;
  const auto watch = client->begin(
      "/etcdserverpb.Watch/Watch",
      {[&](std::string_view bytes) { REQUIRE(received.emplace_back().ParseFromString(std::string(bytes))); },
       [&](const Status& status) { ended = status; }});
  pb::WatchRequest create;
  create.mutable_create_request()->set_key("large");
  for (int i = 0; i < 3; ++i) client->send(watch, create);
  REQUIRE(cluster.run_until([&] { return received.size() == 3; }));

  const std::string value(1'000'000, 'v');
  pb::PutResponse written;
  REQUIRE(cluster.wait(client->ask(kPut, put("large", value), written)).is_ok());
  const auto& sent = cluster.leader().server->context().counters.grpc_bytes_sent;
  REQUIRE(cluster.run_until([&] { return sent.value() > 3 * value.size(); }));
  server.stop();
  REQUIRE(cluster.run_until([&] { return ended.has_value(); }));
  CHECK(*ended == rpc::etcd::refusals::kStopped.status());
  REQUIRE(received.size() == 6);
  for (std::size_t i = 3; i < 6; ++i) CHECK((received[i].events(0).kv().value() == value));
}

// Else a client that goes to another member with it would write twice.
TEST_CASE("a member that stops answers what it has begun, ends watches, and takes no other call over gRPC") {
  Cluster cluster;
  GrpcServer server(cluster);
  const auto client = server.connect();
  std::optional<Status> watch_ended;
  int told = 0;
  const auto watch =
      client->begin("/etcdserverpb.Watch/Watch",
                    {[&](std::string_view) { ++told; }, [&](const Status& status) { watch_ended = status; }});
  pb::WatchRequest create;
  create.mutable_create_request()->set_key("other");
  client->send(watch, create);
  REQUIRE(cluster.run_until([&] { return told == 1; }));

  pb::PutResponse first;
  pb::PutResponse second;
  const state::Machine& machine = cluster.leader().node->machine();
  const Revision before = machine.revision();
  auto begun = client->ask(kPut, put("first", "v"), first);
  REQUIRE(cluster.run_until([&] { return machine.revision() > before; }));
  server.stop();
  // It leaves before the client can know.
  auto late = client->ask(kPut, put("second", "v"), second);
  CHECK(cluster.wait(kj::mv(begun)).is_ok());
  CHECK(cluster.wait(kj::mv(late)) == GrpcClient::kNotTaken.status());
  REQUIRE(cluster.run_until([&] { return watch_ended.has_value(); }));
  CHECK(*watch_ended == rpc::etcd::refusals::kStopped.status());
  CHECK(cluster.run_until([&] { return client->is_lost(); }));

  pb::RangeRequest all;
  all.set_key("a");
  all.set_range_end("z");
  pb::RangeResponse found;
  const auto other = server.connect();
  REQUIRE(cluster.wait(other->ask(kRange, all, found)).is_ok());
  REQUIRE(found.kvs_size() == 1);
  CHECK(found.kvs(0).key() == "first");
}

}  // namespace holdfast::test
