#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "rpc/http/answer.h"
#include "rpc/http/gateway/etcd_exchange.h"
#include "rpc/http/gateway/etcd_paths.h"
#include "rpc/http/handlers.h"

namespace holdfast::rpc::http {
namespace {

/// Responds to the CORS preflight request of a browser.
kj::Promise<void> send_preflight(const Client& client, Response& response) {
  return send_answer(response, gateway_headers(client.headers), 200, "");
}

}  // namespace

kj::Promise<void> serve_etcd_method(Client& client, const HttpRequest& request, Response& response) {
  if (request.verb == kj::HttpMethod::OPTIONS) return send_preflight(client, response);
  const std::string_view grpc = grpc_path(request.path);
  const etcd::Method* const method = etcd::find_method(grpc);
  if (!method) {
    return send_answer(response, gateway_headers(client.headers), 501,
                       error_text(etcd::unknown_method(grpc)));
  }
  // Here each renewal of a lease is a request of its own, so it is the connection that outlasts the token.
  // Patroni would lose its leader's key otherwise: it does not log in again when a renewal is refused.
  const bool lasts = method->outlasts_token() && method->name != "LeaseKeepAlive";
  auto caller = client.context.gate.with_token(client.caller, request.credentials.text, lasts);
  auto exchange = kj::heap<EtcdExchange>(client, std::move(caller), *method, response);
  auto done = exchange->run(request.body);
  return done.attach(kj::mv(exchange));
}

kj::Promise<void> reject_etcd_method(Client& client, const HttpRequest& request, Response& response) {
  if (request.verb == kj::HttpMethod::OPTIONS) return send_preflight(client, response);
  return send_answer(response, gateway_headers(client.headers), 404,
                     rejection_body(ErrorFormat::kEtcd, 404, abbreviated(request.path)));
}

}  // namespace holdfast::rpc::http
