#pragma once

#include <kj/compat/http.h>

#include <memory>
#include <string_view>

#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// What status_of() says when a request was not read because of its headers.
constexpr unsigned kLargeHeaders = 431;
/// Sent with status 503 when a partly received request is rejected to free memory.
constexpr std::string_view kTooManyPartialRequests =
    "partly received requests use too much of this member's memory; this request had no effect, so retry it "
    "later, or send fewer large requests at a time";
/// What a caller that has gone asked for is still done if it takes no longer. One that has only closed its
/// side reads the answer: `nc -N` does.
constexpr kj::Duration kAfterEnd = 5 * kj::SECONDS;

/// Gives each request to the service that has its path, over HTTP/1.1 and HTTP/2 alike. What holds for all of
/// them is done here: what a request may be, and how long it may take to arrive. The caller outlives it.
class Routes final : public kj::HttpService {
 public:
  explicit Routes(Client& client);

  static const kj::HttpHeaderTable& headers();
  /// Does the client wait to be told that it may send the body?
  static bool asks_to_continue(const kj::HttpHeaders& headers);

  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, Response& response) override;

 private:
  class Body;

  kj::HttpService* find(std::string_view path);
  kj::Promise<void> answer(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                           kj::AsyncInputStream& body, Response& response);
  kj::Promise<void> refuse(Response& response, unsigned status, std::string_view why);

  Client& client_;
  kj::Own<kj::HttpService> etcd_;
  kj::Own<kj::HttpService> native_;
  kj::Own<kj::HttpService> health_;
  kj::Own<kj::HttpService> metrics_;
  kj::Own<kj::HttpService> targets_;
};

/// What tells the caller why its request failed.
unsigned status_of(const kj::Exception& exception);

}  // namespace holdfast::rpc::http
