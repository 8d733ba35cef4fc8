#pragma once

#include <kj/compat/http.h>

#include <string>

namespace holdfast::rpc::http {

class Channel;

using Response = kj::HttpService::Response;

/// "Not Found" for 404.
kj::StringPtr reason_phrase(unsigned status);

/// Sends a complete response, and adds the Content-Length.
kj::Promise<void> send_answer(Response& response, const kj::HttpHeaders& headers, unsigned status,
                              std::string body);
kj::Promise<void> send_answer(Response& response, unsigned status, kj::StringPtr content_type,
                              std::string body);

/// Sends status 200 and the headers of a response that has no predetermined end, and marks the request as
/// waiting. Adds headers that disable caching, compression and buffering in proxies. Returns: the response
/// body.
kj::Own<kj::AsyncOutputStream> start_stream(Channel& channel, Response& response, kj::HttpHeaders headers);

}  // namespace holdfast::rpc::http
