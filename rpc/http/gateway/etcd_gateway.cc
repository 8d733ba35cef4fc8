#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "rpc/http/answer.h"
#include "rpc/http/client.h"
#include "rpc/http/gateway/etcd_exchange.h"
#include "rpc/http/gateway/etcd_paths.h"

namespace holdfast::rpc::http {
namespace {

class EtcdGateway final : public kj::HttpService {
 public:
  explicit EtcdGateway(Client& client) : client_(client) {}

  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, Response& response) override {
    if (verb == kj::HttpMethod::OPTIONS) {  // a browser's question before it sends a request
      return send_answer(response, gateway_headers(client_.headers), 200, "");
    }
    const std::string path(path_of(url));
    const std::string_view grpc = grpc_path(path);
    if (grpc.empty()) {
      return refuse(response, 404, {etcd::Code::kNotFound, "Not Found: " + abbreviated(path)});
    }
    if (verb != kj::HttpMethod::POST) {
      return refuse(response, 405,
                    {etcd::Code::kUnimplemented, "Method Not Allowed: " + path + " accepts only POST"});
    }
    const etcd::Method* const method = etcd::find_method(grpc);
    if (!method) return refuse(response, 501, etcd::unknown_method(grpc));
    // Basic is for a proxy in front, or left over from etcd's API v2.
    const Authorization shown(headers);
    // Here each renewal of a lease is a request of its own, so it is the connection that outlasts the token.
    // Patroni would lose its leader's key otherwise: it does not log in again when a renewal is refused.
    const bool lasts = method->outlasts_token() && method->name != "LeaseKeepAlive";
    auto caller = client_.context.gate.with_token(client_.caller, shown.is_basic ? "" : shown.text, lasts);
    auto exchange = kj::heap<EtcdExchange>(client_, std::move(caller), *method, response);
    auto done = exchange->run(body);
    return done.attach(kj::mv(exchange));
  }

 private:
  kj::Promise<void> refuse(Response& response, unsigned status, const etcd::Status& why) {
    return send_answer(response, gateway_headers(client_.headers), status, error_text(why));
  }

  Client& client_;
};

}  // namespace

kj::Own<kj::HttpService> etcd_gateway(Client& client) { return kj::heap<EtcdGateway>(client); }

}  // namespace holdfast::rpc::http
