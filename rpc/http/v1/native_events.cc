#include "rpc/http/v1/native_events.h"

#include <string>
#include <utility>

#include "rpc/http/errors.h"
#include "rpc/http/v1/event_stream.h"
#include "rpc/http/v1/local_call.h"
#include "rpc/http/v1/native_json.h"

namespace holdfast::rpc::http {

namespace {

/// The data of `leaderLost` and `leaderFound` after a `changes` event with these parameters. Older clients
/// treat every event as `changes`, so the data repeats all fields except the changes themselves. Returns an
/// empty text inside a revision, which delays those events until the revision is complete.
std::string leader_data_after(capnp::DynamicStruct::Reader params) {
  using KeyChanges = schema::Config::Watcher::ChangesParams;
  if (params.getSchema() == capnp::Schema::from<KeyChanges>() && params.as<KeyChanges>().getMore()) return {};
  std::string json = R"({"changes":[])";
  for (const auto field : params.getSchema().getFields()) {
    const kj::StringPtr name = field.getProto().getName();
    if (name == "changes") continue;
    json.append(",\"").append(name.cStr()).append("\":");
    JsonWriter(params.get(field)).write(json);
  }
  return json + '}';
}

/// The same before the first `changes` event. A watch of instances has no position until that event, which
/// follows immediately.
std::string leader_data_at_start(capnp::DynamicStruct::Reader started) {
  if (started.getSchema() != capnp::Schema::from<schema::Config::Watching>()) return {};
  const auto watching = started.as<schema::Config::Watching>();
  const auto event = new_event<schema::Config::Watcher>("changes");
  auto params = event->call.params().initAs<schema::Config::Watcher::ChangesParams>();
  params.setNextRevision(watching.getStartRevision());
  params.setEpoch(watching.getSeen().getEpoch());
  return leader_data_after(params_of(*event));
}

/// A watcher that has a stream to itself.
class SoleWatcher final : public LocalWatcher {
 public:
  explicit SoleWatcher(EventStream& stream) : stream_(kj::addRef(stream)) {}

  kj::Promise<void> send(const std::shared_ptr<EncodedEvent>& event) override {
    if (event->method.getProto().getName() == "ended") {
      stream_->end_source();
    } else {
      stream_->set_leader_data(leader_data_after(params_of(*event)));
    }
    return stream_->send(event);
  }
  bool has_room() const override { return stream_->has_room(); }
  void when_room(Callback<void()> then) override { stream_->when_room(std::move(then)); }

 private:
  kj::Own<EventStream> stream_;
};

}  // namespace

kj::Promise<void> stream_events(Client& client, const NativeMethod& method, std::string_view body,
                                const std::string& token, kj::HttpService::Response& response) {
  auto request = service_of(*client.connection, method.method).newRequest(method.method);
  if (auto read = read_json(body, request); !read) return send_error(response, client.headers, read.error());
  if (!token.empty())
    request.get("call").as<capnp::DynamicStruct>().as<schema::Call>().setToken(token.c_str());
  auto stream = kj::refcounted<EventStream>(client, 1);
  for (const auto field : method.method.getParamType().getFields()) {
    if (!field.getType().isInterface()) continue;
    capnp::Capability::Client watcher(kj::Own<capnp::ClientHook>(kj::refcounted<SoleWatcher>(*stream)));
    request.set(field, watcher.castAs<capnp::DynamicCapability>(field.getType().asInterface()));
  }
  return request.send().then(
      [&client, &response, stream = kj::mv(stream)](capnp::Response<capnp::DynamicStruct> results) mutable {
        const auto ok = http::ok_of(results);
        if (!ok) return send_error(response, client.headers, ok.error());
        stream->set_leader_data(leader_data_at_start(*ok));
        auto written = stream->respond(client, response, *ok, {}).exclusiveJoin(client.gone.addBranch());
        return written.attach(kj::mv(stream), kj::mv(results));  // the results hold the watch's handle
      },
      [&client, &response](const kj::Exception& exception) {
        return send_error(response, client.headers, error_of(exception));
      });
}

}  // namespace holdfast::rpc::http
