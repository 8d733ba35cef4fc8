#include "rpc/protocols/http/routes.h"

#include <string>
#include <utility>

#include "base/letter_case.h"
#include "base/text.h"
#include "rpc/forwarded_for.h"
#include "rpc/protocols/http/gateway/etcd_exchange.h"
#include "rpc/protocols/http/gateway/etcd_paths.h"
#include "rpc/protocols/http/login.h"
#include "rpc/protocols/http/origin.h"
#include "rpc/protocols/http/route_table.h"
#include "rpc/protocols/http/transport/url.h"
#include "rpc/protocols/http/transport/websocket.h"

namespace holdfast::rpc::http {
namespace {

/// Removes the Basic challenge from a response, because the challenge opens a browser's password dialog.
class WithoutBasicChallenge final : public Response {
 public:
  explicit WithoutBasicChallenge(Response& response) : response_(response) {}

  kj::Own<kj::AsyncOutputStream> send(unsigned status, kj::StringPtr text, const kj::HttpHeaders& headers,
                                      kj::Maybe<std::uint64_t> length) override {
    kj::HttpHeaders kept(header_table());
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
  auto headers = format == ErrorFormat::kEtcd ? gateway_headers(client) : content_headers("application/json");
  headers.add("Allow", allowed.c_str());
  const std::string message =
      abbreviated(request.path) + " accepts only " + allowed.substr(0, allowed.find(','));
  return send_answer(response, headers, 405, rejection_body(format, 405, message));
}

PageHeaders page_headers(const HttpRequest& request) {
  return {find_origin_header(request.headers),
          find_header(request.headers, kj::HttpHeaderId::HOST).value_or(""),
          find_header(request.headers, "Sec-Fetch-Site")};
}

/// Logs the first write that is accepted only because --cors allows every origin. Later writes are not
/// logged, so that a web page cannot flood the log.
void log_cross_origin_write(const Client& client, const HttpRequest& request) {
  ProtocolContext& context = client.context;
  if (client.access.cors_origins || context.has_logged_cross_origin_write || !context.logging) return;
  if (request.verb == kj::HttpMethod::OPTIONS || !can_write(request.path)) return;
  const PageHeaders page = page_headers(request);
  if (refusal_of_page(OriginPolicy::kSameOrigin, page, client.access).empty()) return;
  context.has_logged_cross_origin_write = true;
  context.logging->write(LogLevel::kWarn, "cross_origin_write",
                         {{"origin", abbreviated(page.origin.value_or(""))},
                          {"path", request.path},
                          {"client", client.caller->address},
                          {"explanation",
                           "any web page can send writes to etcd's gateway; set --cors to none, or to the "
                           "origins that you trust"}});
}

kj::Promise<void> check_and_serve(Client& client, const Route& route, const HttpRequest& request,
                                  Response& response) {
  const auto reject = [&](unsigned status, std::string_view why) {
    return send_rejection(response, route.errors.others, status, why);
  };
  const std::size_t most = max_body_bytes(client);
  if (request.body.tryGetLength().orDefault(0) > most) return reject(413, body_too_large(most).message);
  if (!client.access.has_api && route.ports == Ports::kClient) {
    return reject(404, "this port serves only health checks and metrics; clients are served at " +
                           client.context.identity.client_endpoint);
  }
  const bool is_from_page = find_origin_header(request.headers).has_value();
  if (is_from_page) {
    const std::string refusal = refusal_of_page(route.origin, page_headers(request), client.access);
    if (!refusal.empty()) return reject(403, refusal);
  }
  const bool is_upgrade = route.allows_websocket() && is_websocket_handshake(client.channel, request);
  if (!route.allows(request.verb) && !is_upgrade) return reject_verb(client, route, request, response);
  if (is_from_page) log_cross_origin_write(client, request);
  auto served = route.handler(client, request, response);
  return route.login.has_password_in_body ? served.exclusiveJoin(when_abandoned(client)) : kj::mv(served);
}

}  // namespace

std::string forwarded_for(const kj::HttpHeaders& headers) {
  std::string values;
  headers.forEach([&values](kj::StringPtr name, kj::StringPtr value) {
    if (lower_case(name.cStr()) == "x-forwarded-for")
      values.append(values.empty() ? "" : ",").append(value.cStr());
  });
  return values;
}

Routes::Routes(ProtocolContext& context, const Access& access, std::shared_ptr<const Caller> caller)
    : context_(context), access_(access), caller_(std::move(caller)), writes_(context.loop) {}

kj::Promise<void> Routes::serve(Channel& channel, const HttpRequest& request, Response& response) {
  const Route& route = find_route(request.verb, request.path);
  auto client = kj::heap<Client>(Client{context_, channel, access_, writes_, caller_of(request),
                                        read_authorization(request.headers, route.login),
                                        allowed_origin(find_origin_header(request.headers), access_)});
  kj::Own<WithoutBasicChallenge> filter;
  if (find_header(request.headers, "X-Holdfast-Console")) filter = kj::heap<WithoutBasicChallenge>(response);
  auto served = check_and_serve(*client, route, request, filter ? *filter : response);
  return served.attach(kj::mv(client), kj::mv(filter));
}

/// A proxy sends the requests of many clients over one connection.
std::shared_ptr<const Caller> Routes::caller_of(const HttpRequest& request) const {
  if (context_.consul.trusted_proxies.empty()) return caller_;
  return caller_behind_proxy(caller_, forwarded_for(request.headers), context_.consul.trusted_proxies);
}

ErrorResponse Routes::error_response(std::string_view target, unsigned status,
                                     std::string_view message) const {
  const ErrorFormat format = find_route(kj::HttpMethod::POST, path_of(normal_address(target))).errors.others;
  return {rejection_headers(format), rejection_body(format, status, message), format == ErrorFormat::kCoded};
}

bool Routes::is_message_stream(std::string_view path) const { return takes_stream(path); }

bool Routes::allows_keep_alive() const { return context_.overload.may_keep(caller_->link.get()); }

bool Routes::is_short_of_connections() const { return context_.overload.excess_connections() > 0; }

}  // namespace holdfast::rpc::http
