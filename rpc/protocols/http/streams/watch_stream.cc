#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "node/watch/watch_group.h"
#include "rpc/protocols/http/errors.h"
#include "rpc/protocols/http/streams/change_watches.h"
#include "rpc/protocols/http/streams/claims_watch.h"
#include "rpc/protocols/http/streams/state_watches.h"
#include "rpc/protocols/http/streams/stream_request.h"
#include "schema/error.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {

namespace {

using WatchEvents = schema::Streams::WatchEvents;
using WatchRequest = schema::Streams::Watch;

constexpr std::size_t kMaxWatchesPerStream = 1'000;
// Each of these watches can have a snapshot in memory, because it does not wait for room in the stream.
constexpr std::size_t kMaxClaimsWatchesPerStream = 4;
constexpr std::size_t kMaxWatchIdBytes = 128;

/// `group` is shared by the stream's watches of keys.
kj::Promise<OpenedFeed> open_changes(const StreamRequest& request, WatchRequest::Reader watch,
                                     const std::shared_ptr<node::WatchGroup>& group) {
  ProtocolContext& context = request.client.context;
  const CallOptions options = request.options(/*lasts=*/false);
  if (watch.isService()) {
    WatchService service = read_service_watch(watch.getService());
    service.client_name = request.client.name;
    return open_feed(context, std::move(service), options);
  }
  WatchKeys keys = read_keys_watch(watch.getKeys());
  keys.options.group = group;
  keys.client_name = request.client.name;
  return open_feed(context, std::move(keys), options);
}

/// Sends `watching`, and then the feed's events with the id of the watch.
kj::Promise<Error> send_tagged_changes(const StreamRequest& request, WatchRequest::Reader watch,
                                       std::unique_ptr<WatchFeed> feed) {
  const std::shared_ptr<EncodedEvent> watching = watching_event(watch);
  if (watch.isKeys()) write_keys_start(*feed, watching->call.params().getAs<WatchEvents::WatchingParams>());
  EventStream& stream = request.stream;
  auto written = stream.send(watching);
  auto send = [&stream, name = watch.isKeys() ? "keys" : "service", id = string_of(watch.getId())](
                  const std::shared_ptr<EncodedEvent>& event) { return stream.send(event, name, id); };
  auto ended = send_changes(request.client.context, std::move(feed), stream, std::move(send));
  return written.then([ended = kj::mv(ended)]() mutable { return kj::mv(ended); });
}

/// Resolves with the error that ends the watch.
kj::Promise<Error> run_watch(const StreamRequest& request, WatchRequest::Reader watch,
                             const std::shared_ptr<node::WatchGroup>& group) {
  if (watch.isLocks()) return watch_locks(request, watch);
  if (watch.isCluster()) return watch_cluster(request, watch);
  if (watch.isClaims()) return watch_claims(request, watch);
  // Each watch opens in its own event, so that a request with many watches does not block the loop.
  return kj::evalLater([&request, watch, group] { return open_changes(request, watch, group); })
      .then([&request, watch](OpenedFeed feed) -> kj::Promise<Error> {
        if (!feed) return std::move(feed).error();
        return send_tagged_changes(request, watch, *std::move(feed));
      });
}

kj::Promise<void> end_watch(EventStream& stream, WatchRequest::Reader watch, const Error& error) {
  const auto event = new_event<WatchEvents>("ended", error.message.size());
  auto params = event->call.params().initAs<WatchEvents::EndedParams>();
  params.setId(watch.getId());
  write_error(error, params.initError());
  stream.end_source();
  return stream.send(event);
}

/// The promise adapter of run_watches(). kj::joinPromises() would reserve room for an exception per watch.
class RunningWatches final : private kj::TaskSet::ErrorHandler {
 public:
  RunningWatches(kj::PromiseFulfiller<void>& failed, const StreamRequest& request,
                 capnp::List<WatchRequest>::Reader watches)
      : failed_(failed) {
    const auto group = std::make_shared<node::WatchGroup>();
    for (const auto watch : watches) {
      auto end = [&stream = request.stream, watch](const Error& error) {
        return end_watch(stream, watch, error);
      };
      tasks_.add(run_watch(request, watch, group)
                     .catch_([](const kj::Exception& exception) { return error_of(exception); })
                     .then(kj::mv(end)));
    }
  }

 private:
  void taskFailed(kj::Exception&& exception) override { failed_.reject(kj::mv(exception)); }

  kj::PromiseFulfiller<void>& failed_;
  kj::TaskSet tasks_{*this};
};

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
  std::size_t claims_watches = 0;
  for (const auto watch : watches) {
    if (watch.isClaims() && ++claims_watches > kMaxClaimsWatchesPerStream) {
      return fail(Errc::kLimitExceeded, "a stream can have at most " +
                                            std::to_string(kMaxClaimsWatchesPerStream) +
                                            " watches of claims; use one group for all claims of a client");
    }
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
  return kj::newAdaptedPromise<void, RunningWatches>(request, watches);
}

}  // namespace holdfast::rpc::http
