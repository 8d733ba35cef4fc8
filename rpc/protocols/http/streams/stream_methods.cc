#include "rpc/protocols/http/streams/stream_methods.h"

#include <capnp/message.h>

#include <cstdint>
#include <utility>

#include "rpc/protocols/capnp/api_method.h"
#include "rpc/protocols/http/errors.h"
#include "rpc/protocols/http/streams/stream_request.h"
#include "rpc/protocols/http/v1/native_json.h"
#include "schema/fields.h"
#include "schema/lock.h"

namespace holdfast::rpc::http {

namespace {

constexpr std::uint32_t kMinHeartbeatMs = 100;
constexpr std::uint32_t kDefaultHeartbeatMs = 5'000;
constexpr std::uint32_t kMaxHeartbeatMs = 60'000;
// Most requests are small, and the message is kept until the stream ends.
constexpr unsigned kRequestWords = 128;

/// Checks the parameters that both methods have. Returns the heartbeat interval in milliseconds.
Result<std::uint32_t> heartbeat_of(auto params) {
  if (params.getCall().hasWait()) {
    return fail(Errc::kInvalidArgument, "a stream does not accept call.wait; remove the field");
  }
  const std::uint32_t interval = params.getHeartbeatMs();
  if (interval == 0) return kDefaultHeartbeatMs;
  if (interval >= kMinHeartbeatMs && interval <= kMaxHeartbeatMs) return interval;
  return fail(Errc::kInvalidArgument, "heartbeatMs is " + std::to_string(interval) +
                                          "; choose a value from " + std::to_string(kMinHeartbeatMs) +
                                          " to " + std::to_string(kMaxHeartbeatMs));
}

/// Starts the response, then the sources, which `run` returns a promise for.
template <typename Events>
kj::Promise<void> respond_with(Client& client, Response& response, auto params, std::size_t sources,
                               auto run) {
  const auto heartbeat_ms = heartbeat_of(params);
  if (!heartbeat_ms) return send_error(response, heartbeat_ms.error());
  // The stream's output is charged to the account that its connection has now.
  client.context.accounts.identify(
      *client.context.gate.with_token(client.caller, params.getCall().getToken().cStr()));
  auto stream = kj::heap<EventStream>(client, sources);
  stream->enable_heartbeats(milliseconds(*heartbeat_ms), milliseconds(client.max_heartbeat_ms));
  kj::Promise<void> turn = client.is_queued ? stream->wait_for_turn() : nullptr;
  const auto started = new_event<Events>("started");
  auto fields = started->call.params().template initAs<typename Events::StartedParams>();
  fields.setHeartbeatMs(static_cast<std::uint32_t>(stream->heartbeat_interval().count()));
  fields.setClusterId(client.context.identity.cluster.value());

  auto request = kj::heap<StreamRequest>(StreamRequest{client, *stream, params.getCall()});
  auto written = stream->respond(client, response, params_of(*started));
  // Sources that have ended leave the writer to finish. An exception in a source aborts the response.
  auto start = [run, &request = *request] {
    return run(request).then([]() -> kj::Promise<void> { return kj::NEVER_DONE; });
  };
  kj::Promise<void> running = client.is_queued ? turn.then(kj::mv(start)) : start();
  return written.exclusiveJoin(kj::mv(running)).attach(kj::mv(request)).attach(kj::mv(stream));
}

kj::Promise<void> serve_watch(Client& client, schema::Streams::WatchParams::Reader params,
                              Response& response) {
  const auto watches = params.getWatches();
  if (auto valid = validate_watches(watches); !valid) return send_error(response, valid.error());
  return respond_with<schema::Streams::WatchEvents>(
             client, response, params, watches.size(),
             [watches](const StreamRequest& request) { return run_watches(request, watches); })
      .exclusiveJoin(client.channel.when_closing());
}

kj::Promise<void> serve_acquire(Client& client, schema::Streams::AcquireParams::Reader params,
                                Response& response) {
  const AcquireLock acquire{read_lock_request<lock::Acquire>(params.getAcquire())};
  if (auto valid = acquire.validate(); !valid) return send_error(response, valid.error());
  // A member that stops still writes the last event.
  auto disconnected = client.channel.when_closing().then([&client]() -> kj::Promise<void> {
    if (client.channel.is_stopping()) return kj::NEVER_DONE;
    return kj::READY_NOW;
  });
  return respond_with<schema::Streams::AcquireEvents>(
             client, response, params, 1,
             [&acquire](const StreamRequest& request) { return run_acquire(request, acquire); })
      .exclusiveJoin(kj::mv(disconnected));
}

}  // namespace

CallOptions StreamRequest::options(bool lasts) const {
  CallOptions options = read_options(call);
  options.caller = client.context.gate.with_token(client.caller, call.getToken().cStr(), lasts);
  options.protocol = Protocol::kHttp;
  return options;
}

kj::Promise<void> serve_stream(Client& client, const NativeMethod& method, std::string_view body,
                               const std::string& token, Response& response) {
  auto message = kj::heap<capnp::MallocMessageBuilder>(kRequestWords);
  auto params = message->initRoot<capnp::DynamicStruct>(method.method.getParamType());
  if (auto read = read_json(body, params); !read) return send_error(response, read.error());
  if (!token.empty())
    params.get("call").as<capnp::DynamicStruct>().as<schema::Call>().setToken(as_text(token));
  auto served = method.method.getProto().getName() == "watch"
                    ? serve_watch(client, params.asReader().as<schema::Streams::WatchParams>(), response)
                    : serve_acquire(client, params.asReader().as<schema::Streams::AcquireParams>(), response);
  return served.attach(kj::mv(message));
}

}  // namespace holdfast::rpc::http
