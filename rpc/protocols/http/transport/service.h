#pragma once

#include <kj/compat/http.h>

#include <string>
#include <string_view>

#include "rpc/protocols/http/transport/response.h"

namespace holdfast::rpc::http {

class Channel;
class HttpRequest;

/// The message of status 503 when a partly received request is rejected to free memory.
constexpr std::string_view kTooManyPartialRequests =
    "partly received requests use too much of this member's memory; this request had no effect, so retry it "
    "later, or send fewer large requests at a time";

/// The response to a request that the transport rejects.
struct ErrorResponse {
  kj::HttpHeaders headers;
  std::string body;
  /// The body contains an error code. If HTTP/2 headers are too large, the client may be a gRPC client, so
  /// any other body is omitted.
  bool has_code;
};

/// Responds to the requests of one connection. The connection owns the service, and cancels all requests
/// before destroying the service. Thread: the loop's.
class Service {
 public:
  virtual ~Service() = default;

  /// The arguments outlive the promise. The transport drops the promise to cancel the request.
  virtual kj::Promise<void> serve(Channel& channel, const HttpRequest& request, Response& response) = 0;
  /// `target` is the request's URL, which may be incomplete or empty.
  virtual ErrorResponse error_response(std::string_view target, unsigned status,
                                       std::string_view message) const = 0;
  /// Whether a request body for this path is a stream of messages. Such a body has no time limit, and the
  /// service must limit the memory of an incomplete message.
  virtual bool is_message_stream(std::string_view path) const = 0;
  /// If false, an HTTP/1.1 connection closes after the response that is starting.
  virtual bool allows_keep_alive() const = 0;
  virtual bool is_short_of_connections() const = 0;
};

}  // namespace holdfast::rpc::http
