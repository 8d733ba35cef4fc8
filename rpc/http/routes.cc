#include "rpc/http/routes.h"

#include <kj/debug.h>

#include <optional>
#include <string>
#include <utility>

#include "base/letter_case.h"
#include "base/text.h"
#include "rpc/forwarded_for.h"
#include "rpc/http/answer.h"
#include "rpc/http/gateway/etcd_exchange.h"
#include "rpc/http/gateway/etcd_paths.h"
#include "rpc/http/login.h"
#include "rpc/http/origin.h"
#include "rpc/http/request_body.h"
#include "rpc/http/route_table.h"
#include "rpc/http/url.h"
#include "rpc/http/websocket.h"

namespace holdfast::rpc::http {
namespace {

constexpr kj::Duration kBodyTime = 60 * kj::SECONDS;
constexpr std::string_view kLateBody = "the request took too long to arrive";

struct Table {
  kj::Own<kj::HttpHeaderTable> table;
  kj::HttpHeaderId expect;
  kj::HttpHeaderId origin;
};

const Table& table() {
  static const Table made = [] {
    kj::HttpHeaderTable::Builder builder;  // header_budget.cc lists the same headers
    const kj::HttpHeaderId expect = builder.add("Expect");
    const kj::HttpHeaderId origin = builder.add("Origin");
    return Table{builder.build(), expect, origin};
  }();
  return made;
}

/// A request body that must arrive within kBodyTime. Otherwise the read fails and sets `is_late`.
class TimedBody final : public kj::AsyncInputStream {
 public:
  TimedBody(kj::AsyncInputStream& body, kj::Timer& timer, bool& is_late)
      : body_(body), timer_(timer), is_late_(is_late) {}

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override {
    auto late = timer_.atTime(deadline_).then([this]() -> kj::Promise<std::size_t> {
      is_late_ = true;
      return kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(kLateBody.data()));
    });
    return body_.tryRead(buffer, least, most).exclusiveJoin(kj::mv(late));
  }
  kj::Maybe<std::uint64_t> tryGetLength() override { return body_.tryGetLength(); }

 private:
  kj::AsyncInputStream& body_;
  kj::Timer& timer_;
  bool& is_late_;
  const kj::TimePoint deadline_ = timer_.now() + kBodyTime;
};

/// Removes the Basic challenge from a response, because the challenge opens a browser's password dialog.
class WithoutBasicChallenge final : public Response {
 public:
  explicit WithoutBasicChallenge(Response& response) : response_(response) {}

  kj::Own<kj::AsyncOutputStream> send(unsigned status, kj::StringPtr text, const kj::HttpHeaders& headers,
                                      kj::Maybe<std::uint64_t> length) override {
    kj::HttpHeaders kept(Routes::headers());
    headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
      if (name != "WWW-Authenticate" || !value.startsWith("Basic ")) kept.add(name, value);
    });
    return response_.send(status, text, kept, length);
  }
  kj::Own<kj::WebSocket> acceptWebSocket(const kj::HttpHeaders& headers) override {
    return response_.acceptWebSocket(headers);
  }

 private:
  Response& response_;
};

kj::Promise<void> reject_verb(const Client& client, const Route& route, const HttpRequest& request,
                              Response& response) {
  const ErrorFormat format = route.errors.wrong_verb;
  const std::string allowed = route.allowed_verbs();
  auto headers = format == ErrorFormat::kEtcd ? gateway_headers(client.headers, request.allowed_origin)
                                              : kj::HttpHeaders(client.headers);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
  headers.add("Allow", allowed.c_str());
  const std::string message =
      abbreviated(request.path) + " accepts only " + allowed.substr(0, allowed.find(','));
  return send_answer(response, headers, 405, rejection_body(format, 405, message));
}

kj::Promise<void> check_and_serve(Client& client, const Route& route, const HttpRequest& request,
                                  Response& response) {
  const auto reject = [&](unsigned status, std::string_view why) {
    return send_rejection(response, client.headers, route.errors.others, status, why);
  };
  const std::size_t most = max_body_bytes(client);
  if (request.body.tryGetLength().orDefault(0) > most) return reject(413, body_too_large(most).message);
  if (!client.access.has_api && route.ports == Ports::kClient) {
    return reject(404, "this port serves only health checks and metrics; clients are served at " +
                           client.context.identity.client_endpoint);
  }
  const PageHeaders page{find_header(request.headers, table().origin),
                         find_header(request.headers, kj::HttpHeaderId::HOST).value_or(""),
                         find_header(request.headers, "Sec-Fetch-Site")};
  const std::string refusal = refusal_of_page(route.origin, page, client.access);
  if (!refusal.empty()) return reject(403, refusal);
  const bool is_upgrade = route.allows_websocket() && is_websocket_handshake(client, request);
  if (!route.allows(request.verb) && !is_upgrade) return reject_verb(client, route, request, response);
  auto served = route.handler(client, request, response);
  return route.login.has_password_in_body ? served.exclusiveJoin(when_abandoned(client)) : kj::mv(served);
}

/// Owns everything that an HttpRequest refers to.
struct RoutedRequest {
  RoutedRequest(const Client& client, kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                kj::AsyncInputStream& body, std::optional<std::string_view> complete_body, bool& is_body_late)
      : address(normal_address({url.begin(), url.size()})),
        route(find_route(verb, path_of(address))),
        timed_body(body, client.timer, is_body_late),
        request{verb,
                path_of(address),
                query_of(address),
                headers,
                complete_body || takes_stream(path_of(address)) ? body : timed_body,
                read_authorization(headers, route.login),
                complete_body,
                allowed_origin(find_header(headers, table().origin), client.access)} {}

  const std::string address;
  const Route& route;
  TimedBody timed_body;
  const HttpRequest request;
  kj::Own<WithoutBasicChallenge> filter;  ///< only for a request of the web console
};

}  // namespace

std::string forwarded_for(const kj::HttpHeaders& headers) {
  std::string values;
  headers.forEach([&values](kj::StringPtr name, kj::StringPtr value) {
    if (lower_case(name.cStr()) == "x-forwarded-for")
      values.append(values.empty() ? "" : ",").append(value.cStr());
  });
  return values;
}

const kj::HttpHeaderTable& Routes::headers() { return *table().table; }

bool Routes::asks_to_continue(const kj::HttpHeaders& headers) {
  return says(headers, table().expect, "100-continue");
}

kj::Promise<void> Routes::serve(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                                kj::AsyncInputStream& body, std::optional<std::string_view> complete_body,
                                Response& response) {
  is_body_late_ = false;
  // A proxy sends the requests of many clients over one connection.
  if (const ServiceContext& context = client_.context;
      context.audit != nullptr && !context.consul.trusted_proxies.empty())
    client_.caller = caller_behind_proxy(client_.connection->caller, forwarded_for(headers),
                                         context.consul.trusted_proxies);
  auto routed = kj::heap<RoutedRequest>(client_, verb, url, headers, body, complete_body, is_body_late_);
  if (find_header(headers, "X-Holdfast-Console")) routed->filter = kj::heap<WithoutBasicChallenge>(response);
  Response& out = routed->filter ? *routed->filter : response;
  auto served = check_and_serve(client_, routed->route, routed->request, out);
  return served.attach(kj::mv(routed));
}

unsigned Routes::status_of(const kj::Exception& exception) const {
  if (is_body_late_) return 408;
  if (exception.getType() == kj::Exception::Type::OVERLOADED) return 503;
  return exception.getType() == kj::Exception::Type::UNIMPLEMENTED ? 501 : 500;
}

}  // namespace holdfast::rpc::http
