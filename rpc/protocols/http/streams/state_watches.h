#pragma once

#include <kj/async.h>

#include <memory>
#include <string_view>

#include "rpc/protocols/http/streams/stream_request.h"

/// Watches whose events contain a complete state instead of changes.
namespace holdfast::rpc::http {

// Both send `watching` and the watch's events, and resolve with the error that ends the watch. The arguments
// must outlive the promise.
kj::Promise<Error> watch_locks(const StreamRequest& request, schema::Streams::Watch::Reader watch);
kj::Promise<Error> watch_cluster(const StreamRequest& request, schema::Streams::Watch::Reader watch);

/// The event `watching`, with only its id set.
std::shared_ptr<EncodedEvent> watching_event(schema::Streams::Watch::Reader watch);

}  // namespace holdfast::rpc::http
