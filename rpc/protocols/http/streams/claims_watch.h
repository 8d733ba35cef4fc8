#pragma once

#include <kj/async.h>

#include "rpc/protocols/http/streams/stream_request.h"

namespace holdfast::rpc::http {

/// Sends `watching` and the watch's `claims` events, and resolves with the error that ends the watch. The
/// arguments must outlive the promise.
kj::Promise<Error> watch_claims(const StreamRequest& request, schema::Streams::Watch::Reader watch);

}  // namespace holdfast::rpc::http
