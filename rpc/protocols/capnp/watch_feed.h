#pragma once

#include <kj/async.h>

#include <memory>
#include <utility>

#include "rpc/methods/watch.h"
#include "rpc/protocols/capnp/encoded_event.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"

/// Opens watches of keys and services for Holdfast's own API, over both Cap'n Proto and HTTP.
namespace holdfast::rpc {

/// Turns the batches of an open watch into `changes` events. Destroying the feed closes the watch.
class WatchFeed {
 public:
  explicit WatchFeed(OpenedWatch opened) : opened_(std::move(opened)) {}
  virtual ~WatchFeed() = default;

  /// Returns: null if there is no event now. The event is shared, so it must be sent before any other feed
  /// runs. Errors: the reason why the watch has ended.
  virtual Result<std::shared_ptr<EncodedEvent>> next(ProtocolContext& context) = 0;
  /// Whether next() continues the current batch instead of taking a new batch.
  virtual bool is_inside_batch() const { return false; }

  Watch& watch() { return *opened_.watch; }
  /// The position just before the first event. A watch of a service has only the cluster's ID.
  const Position& start() const { return opened_.before; }

 private:
  const OpenedWatch opened_;
};

using OpenedFeed = Result<std::unique_ptr<WatchFeed>>;

/// Without a start revision, the watch starts after every write that was acknowledged before this call.
kj::Promise<OpenedFeed> open_feed(ProtocolContext& context, WatchKeys request, const CallOptions& options);
kj::Promise<OpenedFeed> open_feed(ProtocolContext& context, WatchService request, const CallOptions& options);

WatchKeys read_keys_watch(schema::Config::Range0::Reader range, Revision from, schema::Position::Reader seen,
                          schema::Config::WatchOptions::Reader options);

// The following templates accept the structs of both api.capnp and streams.capnp, which have the same fields.

/// A stream has the name in a header instead.
std::string read_client_name([[maybe_unused]] auto params) {
  if constexpr (requires { params.getClientName(); }) return string_of(params.getClientName());
  return {};
}

WatchKeys read_keys_watch(auto params) {
  WatchKeys request = read_keys_watch(params.getRange(), Revision(params.getStartRevision()),
                                      params.getSeen(), params.getOptions());
  request.client_name = read_client_name(params);
  return request;
}

WatchService read_service_watch(auto params) {
  return {string_of(params.getService()), ClusterId(params.getClusterId()), params.getLinearizable(),
          params.getRoutable(), read_client_name(params)};
}

void write_keys_start(WatchFeed& feed, auto watching) {
  const Position& start = feed.start();
  watching.setWatchId(as_text(feed.watch().id()));
  watching.setStartRevision(start.revision.next().value());
  auto seen = watching.initSeen();
  seen.setClusterId(start.cluster.value());
  seen.setRevision(start.revision.value());
  seen.setEpoch(start.epoch);
}

}  // namespace holdfast::rpc
