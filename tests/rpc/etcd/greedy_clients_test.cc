#include <malloc.h>

#include <array>
#include <asio/ip/tcp.hpp>
#include <functional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/watch.pb.h"
#include "rpc/protocols/etcd/grpc_service.h"
#include "tests/catch.h"
#include "tests/rpc/etcd/grpc_server.h"
#include "tests/rpc/etcd/http2_frames.h"

/// Clients of gRPC that mean harm, or are broken: memory stays bounded, others are served, and a client
/// that is refused is told why.
namespace holdfast::test {

namespace {

namespace pb = ::etcdserverpb;
using rpc::etcd::Code;
using rpc::etcd::Status;

constexpr std::size_t kMiB = 1 << 20;
constexpr std::string_view kRange = "/etcdserverpb.KV/Range";
constexpr std::string_view kPut = "/etcdserverpb.KV/Put";
constexpr std::string_view kTxn = "/etcdserverpb.KV/Txn";
constexpr std::string_view kWatch = "/etcdserverpb.Watch/Watch";

/// What this process has allocated; nothing under a sanitizer.
std::size_t memory() {
  const struct mallinfo2 all = mallinfo2();
  return all.uordblks + all.hblkhd;
}

/// A connection that says what it is given, as far as it is taken, and reads only when it is told to.
class RawClient {
 public:
  RawClient(Cluster& cluster, const GrpcServer& server) : socket_(cluster.loop.io()) {
    socket_.connect({asio::ip::make_address("127.0.0.1"), server.endpoint().port});
    socket_.non_blocking(true);
  }

  /// Returns: false if the connection is over.
  bool write(std::string_view bytes) {
    unsent_ += bytes;
    asio::error_code error;
    std::size_t sent = 0;
    while (sent < unsent_.size() && !error) {
      sent += socket_.write_some(asio::buffer(unsent_.data() + sent, unsent_.size() - sent), error);
    }
    unsent_.erase(0, sent);
    return !error || error == asio::error::would_block;
  }
  bool has_unsent() const { return !unsent_.empty(); }

  /// What has arrived, at most.
  std::string read(std::size_t most) {
    std::string all;
    std::array<char, 64 << 10> bytes{};
    asio::error_code error;
    while (all.size() < most && !error) {
      all.append(bytes.data(), socket_.read_some(asio::buffer(bytes), error));
    }
    is_over_ = error && error != asio::error::would_block;
    return all;
  }
  bool is_over() const { return is_over_; }

 private:
  asio::ip::tcp::socket socket_;
  std::string unsent_;
  bool is_over_ = false;
};

struct World {
  Cluster cluster;
  GrpcServer server;
  std::unique_ptr<GrpcClient> other = server.connect();
  std::size_t memory_before = memory();

  explicit World(milliseconds first_message_within = milliseconds(60'000))
      : server(cluster, first_message_within) {}

  Status put(const std::string& key, const std::string& value) {
    pb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    pb::PutResponse answer;
    return cluster.wait(other->ask(kPut, request, answer));
  }
  void check_others_are_served() {
    CHECK(put("other", "served").is_ok());
    pb::RangeRequest request;
    request.set_key("other");
    pb::RangeResponse answer;
    CHECK(cluster.wait(other->ask(kRange, request, answer)).is_ok());
    REQUIRE(answer.kvs_size() == 1);
    CHECK(answer.kvs(0).value() == "served");
  }
  void check_memory(std::size_t most_growth) const {
    const std::size_t now = memory();
    const std::size_t growth = now > memory_before ? now - memory_before : 0;
    INFO("it grew by " << growth / kMiB << " MiB");
    CHECK(growth < most_growth);
  }
  /// Says all of it, unless the connection ends or nothing more is taken.
  void say(RawClient& client, const std::function<std::string()>& next, int times) {
    for (int i = 0; i < times && client.write(next()); ++i) {
      for (int turns = 0; turns < 20 && client.has_unsent(); ++turns) {
        cluster.run_for(milliseconds(1));
        client.write({});
      }
      if (client.has_unsent()) break;
    }
  }
};

pb::RangeRequest get(const std::string& key, const std::string& end = {}) {
  pb::RangeRequest request;
  request.set_key(key);
  request.set_range_end(end);
  return request;
}

/// The numbers of a client's streams.
struct Streams {
  std::uint32_t last = 0;
  std::uint32_t next() { return last = last == 0 ? 1 : last + 2; }
};

}  // namespace

TEST_CASE("a client of gRPC that asks and reads nothing, or little, costs a bounded amount of memory") {
  World world;
  REQUIRE(world.put("large", std::string(kMiB, 'x')).is_ok());
  pb::TxnRequest transaction;
  *transaction.add_success()->mutable_request_range() = get("large");
  auto& put = *transaction.add_success()->mutable_request_put();
  put.set_key("small");
  const auto [path, asked] =
      GENERATE_COPY(table<std::string_view, std::string>({{kRange, get("large").SerializeAsString()},
                                                          {kRange, get("l", "m").SerializeAsString()},
                                                          {kTxn, transaction.SerializeAsString()}}));
  CAPTURE(path, asked.size());
  RawClient greedy(world.cluster, world.server);
  Streams streams;
  greedy.write(http2::hello());
  // 3 GiB of answers.
  world.say(
      greedy, [&, &path = path, &asked = asked] { return http2::request(streams.next(), path, asked); },
      3000);
  world.check_others_are_served();
  world.check_memory(100 * kMiB);
  for (int i = 0; i < 50; ++i) {
    greedy.read(kMiB);
    world.cluster.run_for(milliseconds(1));
  }
  world.check_others_are_served();
  world.check_memory(100 * kMiB);
}

TEST_CASE("thousands of requests of gRPC that are half there cost a bounded amount of memory") {
  World world;
  RawClient greedy(world.cluster, world.server);
  greedy.write(http2::hello());
  const std::string half(16'000, 'x');
  constexpr std::size_t kClaimed = kMiB;
  Streams streams;
  std::int64_t window = 0xffff;  // of the connection
  std::size_t refused = 0;
  std::string arrived;
  const auto read = [&] {
    arrived += greedy.read(kMiB);
    while (arrived.size() >= 9) {
      const auto byte = [&](std::size_t at) {
        return static_cast<std::uint32_t>(static_cast<unsigned char>(arrived[at]));
      };
      const std::size_t size = byte(0) << 16 | byte(1) << 8 | byte(2);
      if (arrived.size() < 9 + size) return;
      const auto type = static_cast<http2::Type>(byte(3));
      const bool is_connection = (byte(5) | byte(6) | byte(7) | byte(8)) == 0;
      if (type == http2::Type::kWindowUpdate && is_connection) {
        window += byte(9) << 24 | byte(10) << 16 | byte(11) << 8 | byte(12);
      }
      refused += type == http2::Type::kHeaders;
      arrived.erase(0, 9 + size);
    }
  };
  // Each stream has a sixteenth of a message, then another one, until there were 300 MiB of them.
  constexpr std::size_t kAll = 300 * kMiB;
  std::size_t sent = 0;
  const bool taken = world.cluster.run_until([&] {
    while (sent < kAll && window >= static_cast<std::int64_t>(half.size() + 5) && !greedy.has_unsent()) {
      const std::uint32_t stream = streams.next();
      greedy.write(http2::call(stream, kPut) +
                   http2::frame(http2::Type::kData, 0, stream, http2::message(half, kClaimed)));
      window -= static_cast<std::int64_t>(half.size() + 5);
      sent += half.size();
    }
    greedy.write({});
    read();
    return sent >= kAll;
  });
  CHECK(taken);  // else requests that are half there could wait for each other for ever
  CHECK(refused > 0);
  world.check_others_are_served();
  world.check_memory(150 * kMiB);
}

TEST_CASE("of many large requests at once over gRPC those are refused that do not fit, and told so") {
  World world;
  constexpr int kCalls = 100;
  std::vector<Status> ended;
  std::vector<GrpcClient::Number> calls;
  for (int i = 0; i < kCalls; ++i) {
    calls.push_back(world.other->begin(
        kPut, {[](std::string_view) {}, [&ended](const Status& status) { ended.push_back(status); }}));
    world.other->send_bytes(calls.back(), http2::message(std::string(kMiB, 'x'), kMiB + kMiB / 4));
  }
  REQUIRE(world.cluster.run_until([&] { return !ended.empty(); }));
  CHECK(ended.front() == rpc::etcd::refusals::kTooManyRequests.status());
  for (const GrpcClient::Number call : calls) world.other->cancel(call);
  world.check_others_are_served();
}

TEST_CASE("a gRPC stream that is evicted ends as unavailable, so that etcd's client reopens it") {
  std::vector<Status> ended;
  World world;
  for (int i = 0; i < 100; ++i) {
    const GrpcClient::Number stream = world.other->begin(
        kWatch, {[](std::string_view) {}, [&ended](const Status& status) { ended.push_back(status); }});
    world.other->send_bytes(stream, http2::message(std::string(kMiB, 'x'), kMiB + kMiB / 4));
  }
  REQUIRE(world.cluster.run_until([&] { return !ended.empty(); }));
  CHECK(ended.front() == Status{Code::kUnavailable, "etcdserver: too many requests"});
}

TEST_CASE("an etcd watch is delayed while the streams of its connection have too many watches together") {
  std::vector<pb::WatchResponse> responses;
  World world;
  const auto open_stream = [&](std::size_t watches) {
    const auto record = [&](std::string_view bytes) {
      responses.emplace_back().ParseFromString(std::string(bytes));
    };
    const GrpcClient::Number stream = world.other->begin(kWatch, {record, [](const Status&) {}});
    pb::WatchRequest request;
    request.mutable_create_request()->set_key("k");
    for (std::size_t i = 0; i < watches; ++i) world.other->send(stream, request);
    return stream;
  };
  constexpr std::size_t kLimit = limits::kMaxWatchesPerConnection;
  const GrpcClient::Number first = open_stream(kLimit - 1);
  REQUIRE(world.cluster.run_until([&] { return responses.size() == kLimit - 1; }));
  open_stream(2);
  REQUIRE(world.cluster.run_until([&] { return responses.size() >= kLimit; }));
  world.check_others_are_served();
  CHECK(responses.size() == kLimit);
  world.other->cancel(first);
  REQUIRE(world.cluster.run_until([&] { return responses.size() > kLimit; }));
  CHECK(responses.back().created());
  CHECK_FALSE(responses.back().canceled());
}

TEST_CASE("streams of gRPC that had a large request each keep none of its memory") {
  World world;
  constexpr int kStreams = 150;
  const std::string large =
      http2::message(std::string("\x9a\x06\xf0\xf3\x5a", 5) + std::string(1'489'392, 'x'));
  pb::WatchRequest create;
  create.mutable_create_request()->set_key("k");
  int created = 0;
  for (int i = 0; i < kStreams; ++i) {
    const auto watch =
        world.other->begin(kWatch, {[&](std::string_view) { ++created; }, [](const Status&) {}});
    world.other->send_bytes(watch, large);
    world.other->send(watch, create);
    REQUIRE(world.cluster.run_until([&] { return created == i + 1; }));
  }
  world.check_others_are_served();
  world.check_memory(100 * kMiB);
}

TEST_CASE("a client of gRPC that opens streams and resets them costs a bounded amount of memory") {
  World world;
  RawClient greedy(world.cluster, world.server);
  Streams streams;
  greedy.write(http2::hello());
  pb::PutRequest put;
  put.set_key("k");
  const std::string asked = put.SerializeAsString();
  const auto next = [&] {
    std::string some;
    for (int i = 0; i < 100; ++i) {
      const std::uint32_t stream = streams.next();
      some += http2::request(stream, kPut, asked) +
              http2::frame(http2::Type::kResetStream, 0, stream, http2::number(8, 4));
    }
    return some;
  };
  world.say(greedy, next, 1000);
  world.check_others_are_served();
  world.check_memory(100 * kMiB);
}

TEST_CASE(
    "a client that opens more streams than it may, and reads nothing, costs a bounded amount of memory") {
  World world;
  RawClient greedy(world.cluster, world.server);
  Streams streams;
  greedy.write(http2::hello());
  const auto next = [&] {
    std::string some;
    for (int i = 0; i < 1000; ++i) some += http2::call(streams.next(), kPut);
    return some;
  };
  world.say(greedy, next, 1000);
  world.check_others_are_served();
  world.check_memory(100 * kMiB);
}

TEST_CASE("pings in a flood cost nothing, and end their connection") {
  World world;
  RawClient greedy(world.cluster, world.server);
  greedy.write(http2::hello());
  std::string pings;
  for (int i = 0; i < 10'000; ++i) pings += http2::frame(http2::Type::kPing, 0, 0, std::string(8, 'p'));
  world.say(
      greedy, [&] { return pings; }, 100);
  world.check_others_are_served();
  world.check_memory(20 * kMiB);
  CHECK(world.cluster.run_until([&] {
    greedy.read(kMiB);
    return greedy.is_over();
  }));
}

TEST_CASE("a message that says it is too long is refused at once, whatever comes of it") {
  World world;
  const std::string_view path = GENERATE(kPut, kWatch);
  CAPTURE(path);
  std::optional<Status> ended;
  const auto call =
      world.other->begin(path, {[](std::string_view) {}, [&](const Status& status) { ended = status; }});
  world.other->send_bytes(call, http2::message("x", 0xffffffff));
  REQUIRE(world.cluster.run_until([&] { return ended.has_value(); }));
  CHECK(ended->code == Code::kResourceExhausted);
  const std::size_t most = rpc::etcd::max_message_bytes({});
  CHECK(ended->message ==
        "grpc: received message larger than max (4294967295 vs. " + std::to_string(most) + ")");
  world.check_others_are_served();
}

TEST_CASE(
    "a client that speaks a byte at a time has until the first message's deadline, as one that is silent") {
  World world(milliseconds(4000));
  REQUIRE(world.put("k", "v").is_ok());  // it has spoken, and may be idle
  std::vector<std::unique_ptr<RawClient>> slow;
  for (int i = 0; i < 20; ++i) slow.push_back(std::make_unique<RawClient>(world.cluster, world.server));
  REQUIRE(world.cluster.run_until([&] { return world.server.connections() == 1 + slow.size(); }));
  std::size_t rounds = 0;
  CHECK(world.cluster.run_until([&] {
    // Half of them: and never as far as the end of what a client says first.
    if (++rounds < http2::kPreface.size()) {
      for (std::size_t i = 0; i < slow.size() / 2; ++i) slow[i]->write(http2::kPreface.substr(rounds - 1, 1));
    }
    return world.server.connections() == 1;
  }));
  world.check_others_are_served();
}

TEST_CASE("what is not HTTP/2, and begins like it, is ended") {
  World world;
  const std::string said = GENERATE(
      std::string("PRI * HTTP/2.0 but nothing that follows it\r\n\r\n"),
      std::string(http2::kPreface) + std::string(1000, 'x'),
      http2::hello() + http2::frame(http2::Type::kData, 0, 1, "of no stream"),
      http2::hello() + http2::frame(http2::Type::kHeaders, http2::kEndHeaders, 1, std::string(100, '\xff')));
  RawClient broken(world.cluster, world.server);
  broken.write(said);
  CHECK(world.cluster.run_until([&] {
    broken.read(kMiB);
    return broken.is_over();
  }));
  world.check_others_are_served();
}

TEST_CASE("an error over gRPC arrives however long its text would be") {
  World world;
  const std::string path = "/etcdserverpb.KV/" + std::string(40'000, '%');
  pb::RangeResponse answer;
  const Status status = world.cluster.wait(world.other->ask(path, get("k"), answer));
  CHECK(status.code == Code::kUnimplemented);
  CHECK(status.message.starts_with("unknown method %25%25"));
  world.check_others_are_served();
}

}  // namespace holdfast::test
