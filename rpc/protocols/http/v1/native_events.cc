#include "rpc/protocols/http/v1/native_events.h"

#include <capnp/message.h>

#include <memory>
#include <string>
#include <utility>

#include "rpc/protocols/capnp/api_method.h"
#include "rpc/protocols/http/errors.h"
#include "rpc/protocols/http/streams/change_watches.h"
#include "rpc/protocols/http/v1/event_stream.h"
#include "rpc/protocols/http/v1/native_json.h"

namespace holdfast::rpc::http {

namespace {

// Without a size, each message would allocate and clear 8 KiB.
constexpr unsigned kWatchMessageWords = 64;

/// The data of `leaderLost` and `leaderFound` after a `changes` event with these parameters. Older clients
/// treat every event as `changes`, so the data repeats all fields except the changes themselves. Returns an
/// empty text inside a revision, which delays those events until the revision is complete.
std::string leader_data_after(capnp::DynamicStruct::Reader params) {
  using KeyChanges = schema::Config::Watcher::ChangesParams;
  if (params.getSchema() == capnp::Schema::from<KeyChanges>() && params.as<KeyChanges>().getMore()) return {};
  std::string json = R"({"changes":[])";
  for (const FieldLayout& field : layout_of(params.getSchema()).fields) {
    if (field.name == "changes") continue;
    json += field.label;
    JsonWriter(params.as<capnp::AnyStruct>(), field).write(json);
  }
  return json + '}';
}

/// The same before the first `changes` event of a watch of keys.
std::string leader_data_at(const Position& start) {
  const auto event = new_event<schema::Config::Watcher>("changes");
  auto params = event->call.params().initAs<schema::Config::Watcher::ChangesParams>();
  params.setNextRevision(start.revision.next().value());
  params.setEpoch(start.epoch);
  return leader_data_after(params_of(*event));
}

/// Sends the response for a watch that has a stream to itself. `watcher` is the interface of its events.
kj::Promise<void> stream_feed(Client& client, Response& response, std::unique_ptr<WatchFeed> feed,
                              capnp::InterfaceSchema watcher) {
  auto stream = kj::heap<EventStream>(client, 1);
  capnp::MallocMessageBuilder message(kWatchMessageWords);
  capnp::DynamicStruct::Reader started;
  if (watcher == capnp::Schema::from<schema::Config::Watcher>()) {
    auto watching = message.initRoot<schema::Config::Watching>();
    write_keys_start(*feed, watching);
    started = capnp::toDynamic(watching.asReader());
    stream->set_leader_data(leader_data_at(feed->start()));
  } else {
    auto watching = message.initRoot<schema::Registry::Watching>();
    watching.setClusterId(feed->start().cluster.value());
    started = capnp::toDynamic(watching.asReader());
    // A watch of instances has no position until its first event, which follows immediately.
    stream->set_leader_data({});
  }
  auto written = stream->respond(client, response, started);
  auto send = [&stream = *stream](const std::shared_ptr<EncodedEvent>& event) {
    stream.set_leader_data(leader_data_after(params_of(*event)));
    return stream.send(event);
  };
  auto running = send_changes(client.context, std::move(feed), *stream, send)
                     .then([&stream = *stream, watcher](const Error& error) {
                       stream.end_source();
                       // The writer completes the response.
                       return stream.send(encode_ended(watcher, error)).then([]() -> kj::Promise<void> {
                         return kj::NEVER_DONE;
                       });
                     });
  return written.exclusiveJoin(kj::mv(running))
      .exclusiveJoin(client.channel.when_closing())
      .attach(kj::mv(stream));
}

}  // namespace

kj::Promise<void> stream_events(Client& client, const NativeMethod& method, std::string_view body,
                                const std::string& token, Response& response) {
  capnp::MallocMessageBuilder message(kWatchMessageWords);
  auto params = message.initRoot<capnp::DynamicStruct>(method.method.getParamType());
  if (auto read = read_json(body, params); !read) return send_error(response, read.error());
  const auto request = params.asReader();
  const auto call = request.get("call").as<schema::Call>();
  CallOptions options = read_options(call);
  options.caller =
      client.context.gate.with_token(client.caller, token.empty() ? call.getToken().cStr() : token.c_str());
  options.protocol = Protocol::kHttp;

  const auto watcher = request.getSchema().getFieldByName("watcher").getType().asInterface();
  auto opened =
      watcher == capnp::Schema::from<schema::Config::Watcher>()
          ? open_feed(client.context, read_keys_watch(request.as<schema::Config::WatchParams>()), options)
          : open_feed(client.context, read_service_watch(request.as<schema::Registry::WatchParams>()),
                      options);
  return opened.then([&client, &response, watcher](OpenedFeed feed) {
    // A load balancer can send a new connection to another member.
    if (!feed && feed.error().code == Errc::kOverloaded) client.channel.close_after_response();
    if (!feed) return send_error(response, feed.error());
    return stream_feed(client, response, *std::move(feed), watcher);
  });
}

}  // namespace holdfast::rpc::http
