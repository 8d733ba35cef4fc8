#include "bench/calls.h"
#include "bench/runs.h"
#include "bench/workers.h"
#include "net/connect.h"
#include "schema/method.h"

namespace holdfast::bench {
namespace {

/// Every member answers by itself, so that the figure is that of a connection.
kj::Promise<Failure> read_once(const Load& load, kj::Own<net::MessageStream> stream) {
  auto connection = kj::heap<net::RpcConnection>(kj::mv(stream));
  auto service = connection->direct_caller().service(
      {capnp::typeId<schema::Holdfast>(), schema::method_number<schema::Holdfast>("config")});
  auto request = service.castAs<schema::Config>().getRequest(kSmall);
  fill_call(load, request.initCall());
  auto get = request.initGet();
  get.setSerializable(true);
  auto range = get.initRange();
  range.setBegin(bytes_of("/bench/connect"));
  range.setEnd(bytes_of(std::string_view("/bench/connect\0", 15)));
  return request.send().then([](auto&& response) { return failure_of(response); }).attach(kj::mv(connection));
}

}  // namespace

void run_connect(net::EventLoop& loop, const Load& load, Recorder& recorder) {
  std::size_t last = 0;
  recorder.start(loop.now());
  Workers workers(loop, load, [&](std::size_t, Instant due) {
    const Endpoint& endpoint = load.endpoints[++last % load.endpoints.size()];
    auto done =
        net::connect(loop, endpoint, load.call_timeout, load.encryption)
            .then([&load](kj::Own<net::MessageStream> stream) { return read_once(load, kj::mv(stream)); });
    return catch_failure(kj::mv(done)).then([&, due](Failure failure) {
      record(recorder, failure, due, loop.now());
    });
  });
  loop.run_until(workers.run());
  recorder.stop(loop.now());
}

}  // namespace holdfast::bench
