#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "node/watch/watch_group.h"
#include "rpc/capnp/api_service.h"
#include "rpc/http/errors.h"
#include "rpc/http/streams/state_watches.h"
#include "rpc/http/streams/stream_request.h"
#include "schema/error.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {

namespace {

using WatchEvents = schema::Streams::WatchEvents;
using WatchRequest = schema::Streams::Watch;

constexpr std::size_t kMaxWatchesPerStream = 1'000;
constexpr std::size_t kMaxWatchIdBytes = 128;
// Without a hint, each request would allocate 8 KiB.
constexpr capnp::MessageSize kWatchRequestSize{64, 1};

/// Receives the events of config/watch or registry/watch, and sends them with the id of the watch.
class TaggedWatcher final : public LocalWatcher {
 public:
  /// `name` replaces the event name `changes`.
  TaggedWatcher(EventStream& stream, std::string_view name, std::string id,
                std::shared_ptr<node::WatchGroup> group)
      : stream_(kj::addRef(stream)), name_(name), id_(std::move(id)), group_(std::move(group)) {}

  template <typename Watcher>
  typename Watcher::Client as() {
    return capnp::Capability::Client(kj::Own<capnp::ClientHook>(kj::addRef(*this))).castAs<Watcher>();
  }

  /// Sends `watching`, which must precede the watch's other events. Resolves with the error that ends the
  /// watch.
  kj::Promise<Error> open(const std::shared_ptr<EncodedEvent>& watching) {
    auto ended = kj::newPromiseAndFulfiller<Error>();
    ended_ = kj::mv(ended.fulfiller);
    auto written = stream_->send(watching);
    if (held_back_) stream_->when_room(std::exchange(held_back_, {}));
    return written.then([ended = kj::mv(ended.promise)]() mutable { return kj::mv(ended); });
  }

  kj::Promise<void> send(const std::shared_ptr<EncodedEvent>& event) override {
    if (event->method.getProto().getName() != "ended") return stream_->send(event, name_, id_);
    ended_->fulfill(
        read_error(params_of(*event).get("error").as<capnp::DynamicStruct>().as<schema::Error>()));
    return kj::READY_NOW;
  }
  bool has_room() const override { return ended_.get() != nullptr && stream_->has_room(); }
  void when_room(Callback<void()> then) override {
    if (ended_) return stream_->when_room(std::move(then));
    held_back_ = std::move(then);
  }
  std::shared_ptr<node::WatchGroup> group() const override { return group_; }

 private:
  kj::Own<EventStream> stream_;
  const std::string_view name_;
  const std::string id_;
  const std::shared_ptr<node::WatchGroup> group_;  // owners: the stream's watches of keys
  kj::Own<kj::PromiseFulfiller<Error>> ended_;     // null until the watch is open
  Callback<void()> held_back_;                     // until the watch is open
};

/// Sends a request of config/watch or registry/watch. `describe` completes the event `watching`.
kj::Promise<Error> open_tagged(auto call, kj::Own<TaggedWatcher> watcher, WatchRequest::Reader watch,
                               auto describe) {
  return call.send().then(
      [watcher = kj::mv(watcher), watch, describe](auto results) mutable -> kj::Promise<Error> {
        const auto outcome = results.getOutcome();
        if (outcome.isError()) return read_error(outcome.getError());
        const std::shared_ptr<EncodedEvent> watching = watching_event(watch);
        describe(outcome.getOk(), watching->call.params().getAs<WatchEvents::WatchingParams>());
        auto ended = watcher->open(watching);
        return ended.attach(kj::mv(watcher), kj::mv(results));  // the results hold the watch's handle
      });
}

template <typename Interface>
typename Interface::Client local_service(Client& client) {
  auto service =
      kj::heap<ApiService>(kj::addRef(*client.connection), capnp::typeId<Interface>(), Reach::kCluster);
  return capnp::Capability::Client(kj::mv(service)).castAs<Interface>();
}

/// Opens the watches of one stream.
class WatchOpener {
 public:
  explicit WatchOpener(const StreamRequest& request)
      : request_(request),
        config_(local_service<schema::Config>(request.client)),
        registry_(local_service<schema::Registry>(request.client)) {}

  /// Resolves with the error that ends the watch. The promise may outlive this object.
  kj::Promise<Error> open(WatchRequest::Reader watch) {
    if (watch.isKeys()) return open_keys(watch);
    if (watch.isService()) return open_service(watch);
    return watch.isLocks() ? watch_locks(request_, watch) : watch_cluster(request_, watch);
  }

 private:
  kj::Promise<Error> open_keys(WatchRequest::Reader watch) {
    auto watcher = kj::refcounted<TaggedWatcher>(request_.stream, "keys", string_of(watch.getId()), group_);
    const auto keys = watch.getKeys();
    auto call = config_.watchRequest(kWatchRequestSize);
    call.setCall(request_.call);
    call.setRange(keys.getRange());
    call.setStartRevision(keys.getStartRevision());
    call.setSeen(keys.getSeen());
    call.setOptions(keys.getOptions());
    call.setWatcher(watcher->as<schema::Config::Watcher>());
    return open_tagged(kj::mv(call), kj::mv(watcher), watch, [](auto ok, auto watching) {
      watching.setStartRevision(ok.getStartRevision());
      watching.setSeen(ok.getSeen());
    });
  }

  kj::Promise<Error> open_service(WatchRequest::Reader watch) {
    auto watcher =
        kj::refcounted<TaggedWatcher>(request_.stream, "service", string_of(watch.getId()), nullptr);
    const auto service = watch.getService();
    auto call = registry_.watchRequest(kWatchRequestSize);
    call.setCall(request_.call);
    call.setService(service.getService());
    call.setClusterId(service.getClusterId());
    call.setLinearizable(service.getLinearizable());
    call.setRoutable(service.getRoutable());
    call.setWatcher(watcher->as<schema::Registry::Watcher>());
    return open_tagged(kj::mv(call), kj::mv(watcher), watch, [](auto, auto) {});
  }

  const StreamRequest& request_;
  schema::Config::Client config_;
  schema::Registry::Client registry_;
  const std::shared_ptr<node::WatchGroup> group_ = std::make_shared<node::WatchGroup>();
};

kj::Promise<void> end_watch(EventStream& stream, WatchRequest::Reader watch, const Error& error) {
  const auto event = new_event<WatchEvents>("ended", error.message.size());
  auto params = event->call.params().initAs<WatchEvents::EndedParams>();
  params.setId(watch.getId());
  write_error(error, params.initError());
  stream.end_source();
  return stream.send(event);
}

}  // namespace

Result<void> validate_watches(capnp::List<WatchRequest>::Reader watches) {
  if (watches.size() == 0)
    return fail(Errc::kInvalidArgument, "\"watches\" is empty; list at least one watch");
  if (watches.size() > kMaxWatchesPerStream) {
    return fail(Errc::kLimitExceeded,
                "the request has " + std::to_string(watches.size()) + " watches, and the limit is " +
                    std::to_string(kMaxWatchesPerStream) + "; watch prefixes, or open another stream");
  }
  std::set<std::string> ids;
  for (const auto watch : watches) {
    const std::string id = string_of(watch.getId());
    if (id.empty() || id.size() > kMaxWatchIdBytes) {
      return fail(Errc::kInvalidArgument, "watches[" + std::to_string(ids.size()) + "] needs an id of 1 to " +
                                              std::to_string(kMaxWatchIdBytes) + " bytes");
    }
    if (!ids.insert(id).second) {
      return fail(Errc::kInvalidArgument,
                  "two watches have the id \"" + abbreviated(id) + "\"; give each watch its own id");
    }
  }
  return {};
}

kj::Promise<void> run_watches(const StreamRequest& request, capnp::List<WatchRequest>::Reader watches) {
  WatchOpener opener(request);
  auto running = kj::heapArrayBuilder<kj::Promise<void>>(watches.size());
  for (const auto watch : watches) {
    running.add(opener.open(watch)
                    .catch_([](const kj::Exception& exception) { return error_of(exception); })
                    .then([&stream = request.stream, watch](const Error& error) {
                      return end_watch(stream, watch, error);
                    }));
  }
  return kj::joinPromises(running.finish());
}

}  // namespace holdfast::rpc::http
