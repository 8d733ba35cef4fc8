#include <string>

#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/locks.pb.h"
#include "rpc/protocols/etcd/api/watch.pb.h"
#include "rpc/protocols/etcd/counted_call.h"
#include "tests/catch.h"
#include "tests/rpc/etcd/grpc_server.h"

/// What /metrics says of calls that their callers end, and of those that wait for others.
namespace holdfast::test {
namespace {

namespace pb = ::etcdserverpb;
using rpc::etcd::Code;

constexpr std::string_view kPut = "/etcdserverpb.KV/Put";
constexpr std::string_view kWatch = "/etcdserverpb.Watch/Watch";
constexpr std::string_view kLock = "/v3lockpb.Lock/Lock";

rpc::GrpcCounters& counters(rpc::ProtocolContext& context, std::string_view path) {
  return context.counters.grpc[rpc::etcd::find_method(path)];
}

struct Calls {
  /// Begins a call that has no end of its own, and waits until the member has read it.
  GrpcClient::Number begin(std::string_view path, const google::protobuf::Message& request,
                           milliseconds timeout = {}) {
    const auto call =
        client->begin(path, {[](std::string_view) {}, [](const rpc::etcd::Status&) {}}, {timeout});
    client->send(call, request);
    if (path != kWatch) client->end_requests(call);
    REQUIRE(cluster.run_until([&] { return counters(context, path).messages_received.value() > 0; }));
    return call;
  }
  /// The only call of a method ended with that code.
  void check_ended(std::string_view path, Code code) {
    const auto& handled = counters(context, path).handled;
    const auto all = [&] {
      std::uint64_t count = 0;
      for (const Counter& counter : handled) count += counter.value();
      return count;
    };
    CAPTURE(path);
    REQUIRE(cluster.run_until([&] { return all() > 0; }));
    CHECK(handled[static_cast<std::size_t>(code)].value() == 1);
    CHECK(all() == 1);
  }

  Cluster cluster{3};
  rpc::ProtocolContext& context = cluster.leader().server->protocols();
  GrpcServer server{cluster};
  std::unique_ptr<GrpcClient> client = server.connect();
};

}  // namespace

TEST_CASE_METHOD(Calls, "a call that its caller resets, or leaves with its connection, was canceled") {
  pb::WatchRequest watch;
  watch.mutable_create_request()->set_key("a");
  v3lockpb::LockRequest lock;
  lock.set_name("l");
  for (const auto& member : cluster.members) {
    if (member.get() != &cluster.leader()) member->kill();  // nothing is answered any more
  }
  const auto watching = begin(kWatch, watch, milliseconds(20));
  const auto locking = begin(kLock, lock, milliseconds(20));
  pb::PutRequest put;
  put.set_key("a");
  const auto putting = begin(kPut, put, milliseconds(60'000));
  cluster.run_for(milliseconds(30));
  if (GENERATE(true, false)) {
    for (const auto call : {watching, locking, putting}) client->cancel(call);
  } else {
    client.reset();
  }
  for (const std::string_view path : {kWatch, kLock, kPut}) check_ended(path, Code::kCancelled);
}

TEST_CASE("who waits for an answer until the deadline has not just changed its mind") {
  Cluster cluster;
  rpc::ProtocolContext& context = cluster.leader().server->protocols();
  const auto drop_after = [&](std::string_view path, milliseconds timeout) {
    const rpc::etcd::CountedCall call(context, *rpc::etcd::find_method(path), timeout);
    cluster.run_for(milliseconds(20));
  };
  drop_after(kPut, milliseconds(20));
  drop_after(kPut, milliseconds(60'000));
  drop_after(kLock, milliseconds(20));
  drop_after(kWatch, milliseconds(20));
  const auto count = [&](std::string_view path, Code code) {
    return counters(context, path).handled[static_cast<std::size_t>(code)].value();
  };
  CHECK(count(kPut, Code::kDeadlineExceeded) == 1);
  CHECK(count(kPut, Code::kCancelled) == 1);
  CHECK(count(kLock, Code::kCancelled) == 1);
  CHECK(count(kWatch, Code::kCancelled) == 1);
}

TEST_CASE("a wait in a queue is no time that a call takes") {
  Cluster cluster;
  rpc::ProtocolContext& context = cluster.leader().server->protocols();
  {
    rpc::etcd::CountedCall call(context, *rpc::etcd::find_method(kLock));
    call.joined_queue();
    cluster.run_for(milliseconds(20));
    call.joined_queue();
    call.ended(Code::kOk);
  }
  CHECK(counters(context, kLock).durations.count(0) == 1);
  CHECK(counters(context, kLock).durations.sum() == Duration(0));
}

}  // namespace holdfast::test
