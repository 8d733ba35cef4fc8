#pragma once

#include <kj/compat/http.h>

#include <string_view>

#include <optional>
#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// The status of a request whose headers exceed the size limit.
constexpr unsigned kLargeHeaders = 431;
constexpr std::string_view kHeadersTooLarge = "the request's headers are too large";
/// Sent with status 503 when a partly received request is rejected to free memory.
constexpr std::string_view kTooManyPartialRequests =
    "partly received requests use too much of this member's memory; this request had no effect, so retry it "
    "later, or send fewer large requests at a time";
/// What a caller that has gone asked for is still done if it takes no longer. One that has only closed its
/// side reads the answer: `nc -N` does.
constexpr kj::Duration kAfterEnd = 5 * kj::SECONDS;
constexpr kj::Duration kPollAfterEnd = 1 * kj::SECONDS;

/// Passes each request to the handler of its route, for both HTTP/1.1 and HTTP/2. Enforces the route's
/// policies and the limits on the size and the arrival time of the body. The client outlives the Routes.
class Routes final : public kj::HttpService {
 public:
  explicit Routes(Client& client) : client_(client) {}

  static const kj::HttpHeaderTable& headers();
  /// Does the client wait to be told that it may send the body?
  static bool asks_to_continue(const kj::HttpHeaders& headers);

  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, Response& response) override {
    return serve(verb, url, headers, body, std::nullopt, response);
  }
  /// `complete_body`: see HttpRequest.
  kj::Promise<void> serve(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                          kj::AsyncInputStream& body, std::optional<std::string_view> complete_body,
                          Response& response);
  /// The response status for the latest request, which has failed with `exception`.
  unsigned status_of(const kj::Exception& exception) const;

 private:
  Client& client_;
  bool is_body_late_ = false;
};

}  // namespace holdfast::rpc::http
