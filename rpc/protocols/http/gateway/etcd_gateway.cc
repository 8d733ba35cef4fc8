#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "rpc/protocols/http/gateway/etcd_exchange.h"
#include "rpc/protocols/http/gateway/etcd_paths.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/transport/response.h"
#include "rpc/protocols/http/transport/websocket.h"

namespace holdfast::rpc::http {
namespace {

/// Responds to the CORS preflight request of a browser.
kj::Promise<void> send_preflight(const Client& client, Response& response) {
  return send_answer(response, gateway_headers(client), 200, "");
}

}  // namespace

kj::Promise<void> serve_etcd_method(Client& client, const HttpRequest& request, Response& response) {
  if (request.verb == kj::HttpMethod::OPTIONS) return send_preflight(client, response);
  const std::string_view grpc = grpc_path(request.path);
  const etcd::Method* const method = etcd::find_method(grpc);
  if (!method) {
    return send_answer(response, gateway_headers(client), 501, error_text(etcd::unknown_method(grpc)));
  }
  if (method->lasts() && method->name != "LeaseKeepAlive") {
    if (const auto admitted = client.admit_stream(); !admitted) {
      return send_answer(response, gateway_headers(client), 503,
                         error_text({etcd::Code::kUnavailable, admitted.error().message}));
    }
  }
  const bool is_websocket = is_websocket_handshake(client.channel, request);
  // With POST each renewal of a lease is a request of its own, so it is the connection that outlasts the
  // token. Patroni would lose its leader's key otherwise: it does not log in again when a renewal is refused.
  const bool lasts = method->outlasts_token() && (is_websocket || method->name != "LeaseKeepAlive");
  auto caller = client.context.gate.with_token(client.caller, client.credentials.text, lasts);
  if (method->service == etcd::kClusterService)
    client.host = find_header(request.headers, "Host").value_or("");
  auto call = [&client, caller = std::move(caller), method](kj::AsyncInputStream& body, Response& out) {
    auto exchange = kj::heap<EtcdExchange>(client, caller, *method, out);
    auto done = exchange->run(body);
    return done.attach(kj::mv(exchange));
  };
  if (!is_websocket) return call(request.body, response);
  const std::string_view problem = websocket_handshake_problem(client.channel, request);
  if (!problem.empty()) return send_rejection(response, ErrorFormat::kText, 400, problem);
  kj::HttpHeaders headers(header_table());
  // A browser fails the connection unless the server selects one of the offered subprotocols.
  if (subprotocol_token(request.headers)) headers.add("Sec-WebSocket-Protocol", "Bearer");
  const auto body = method->streams_requests ? WebSocketBody::kAllMessages : WebSocketBody::kFirstMessage;
  return serve_websocket(client.channel, response, headers, max_body_bytes(client), body, std::move(call));
}

kj::Promise<void> reject_etcd_method(Client& client, const HttpRequest& request, Response& response) {
  if (request.verb == kj::HttpMethod::OPTIONS) return send_preflight(client, response);
  return send_answer(response, gateway_headers(client), 404,
                     rejection_body(ErrorFormat::kEtcd, 404, abbreviated(request.path)));
}

}  // namespace holdfast::rpc::http
