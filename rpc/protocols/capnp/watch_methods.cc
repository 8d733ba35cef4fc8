#include "rpc/protocols/capnp/watch_methods.h"

#include <capnp/capability.h>
#include <kj/async.h>
#include <kj/debug.h>

#include <cstddef>
#include <memory>
#include <utility>

#include "net/capnp/call_pipeline.h"
#include "net/capnp/compatibility.h"
#include "rpc/protocols/capnp/client_connection.h"
#include "rpc/protocols/capnp/watch_sender.h"
#include "schema/api.capnp.h"

namespace holdfast::rpc {

namespace {

// The RPC system does not report how much output is waiting, so each watch that uses it may buffer several
// MiB for a client that does not read.
constexpr std::size_t kMaxIndirectWatches = 16;

/// Sends a watch's events as calls of the client's watcher, bypassing the RPC system where possible. The
/// watch ends when the client drops this handle, disconnects or fails a call.
class WatchHandle final : public schema::Handle::Server,
                          private WatchSender,
                          private net::CallPipeline::Listener {
 public:
  template <typename WatcherClient>
  WatchHandle(kj::Own<ClientConnection> connection, std::unique_ptr<WatchFeed> feed, WatcherClient watcher)
      : WatchSender(connection->context, std::move(feed)),
        connection_(kj::mv(connection)),
        interface_(capnp::Schema::from<typename WatcherClient::Calls>()),
        watcher_(kj::mv(watcher)),
        direct_(net::CallPipeline::to(watcher_, *this)) {
    if (!direct_ && connection_->indirect_watches >= kMaxIndirectWatches) {
      KJ_FAIL_REQUIRE(
          "too many watches on this connection have a watcher capability that is a promise or is not hosted "
          "by "
          "the client");
    }
    if (!direct_) ++connection_->indirect_watches;
    // The response to the client's call has not been sent yet.
    pending_ = kj::evalLater([this] { resume(); }).eagerlyEvaluate(nullptr);
  }
  ~WatchHandle() noexcept(false) {
    if (!direct_) --connection_->indirect_watches;
  }

 private:
  bool has_room() const override { return !direct_ || direct_->has_room(); }
  void wait_for_room() override { direct_->when_room(); }
  void room() override { resume(); }
  void end(const Error& error) override { send(encode_ended(interface_, error)); }

  void send(const std::shared_ptr<EncodedEvent>& event) override {
    connection_->context.charge_bytes(event->bytes);
    if (!direct_) return send_indirectly(event->call);
    direct_->call(event->call);
    // This client receives its events while those of the next connection are being encoded.
    direct_->flush_soon();
  }

  void send_indirectly(net::SharedCall& call) {
    const auto params = call.params().asReader();
    auto request = net::new_request(watcher_, call.interface_id(), call.method(), params.targetSize());
    request.set(params);
    pending_ = request.send().then([this](auto&&) { delivered(); }).eagerlyEvaluate([this](kj::Exception&&) {
      close();
    });
  }

  void answered(kj::Maybe<kj::Exception> failure, capnp::AnyPointer::Reader) override {
    failure == nullptr ? delivered() : close();
  }

  kj::Own<ClientConnection> connection_;
  const capnp::InterfaceSchema interface_;  // of watcher_
  capnp::Capability::Client watcher_;
  const std::unique_ptr<net::CallPipeline> direct_;  // null: calls go through the RPC system
  kj::Promise<void> pending_ = nullptr;              // the start, or a call through the RPC system
};

/// `Service`: Config or Registry. `write_start` fills the results other than the handle.
template <typename Service>
kj::Promise<void> serve_watch_call(ClientConnection& connection, RawContext context, auto read_request,
                                   auto write_start) {
  using Params = typename Service::WatchParams;
  using Results = typename Service::WatchResults;
  const auto params = context.getParams().getAs<Params>();
  return open_feed(connection.context, read_request(params), options_of(connection, params.getCall()))
      .then([connection = kj::addRef(connection), context, write_start](OpenedFeed feed) mutable {
        if (!feed) return refuse<Results>(context, feed.error());
        auto watcher = context.getParams().template getAs<Params>().getWatcher();
        auto ok = context.getResults(kShortAnswer).template initAs<Results>().initOutcome().initOk();
        write_start(**feed, ok);
        ok.setHandle(kj::heap<WatchHandle>(kj::mv(connection), *std::move(feed), kj::mv(watcher)));
      });
}

}  // namespace

kj::Promise<void> watch_config(ClientConnection& connection, RawContext context) {
  return serve_watch_call<schema::Config>(
      connection, context, [](auto params) { return read_keys_watch(params); },
      [](WatchFeed& feed, auto ok) { write_keys_start(feed, ok); });
}

kj::Promise<void> watch_registry(ClientConnection& connection, RawContext context) {
  return serve_watch_call<schema::Registry>(
      connection, context, [](auto params) { return read_service_watch(params); },
      [](WatchFeed& feed, auto ok) { ok.setClusterId(feed.start().cluster.value()); });
}

}  // namespace holdfast::rpc
