#pragma once

#include <kj/async-io.h>
#include <kj/compat/http.h>

#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// Sends status 200 and the headers of a response that has no predetermined end, and marks the request as
/// waiting. The headers disable caching and buffering in proxies. Returns: the response body.
kj::Own<kj::AsyncOutputStream> start_stream(Client& client, kj::HttpService::Response& response,
                                            kj::StringPtr content_type);
/// `headers`: the content type and any further headers.
kj::Own<kj::AsyncOutputStream> start_stream(Client& client, kj::HttpService::Response& response,
                                            kj::HttpHeaders headers);

}  // namespace holdfast::rpc::http
