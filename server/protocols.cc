#include "server/protocols.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "net/capnp/message_stream.h"
#include "net/resolve.h"
#include "rpc/protocols/consul/api.h"
#include "rpc/protocols/etcd/grpc_service.h"
#include "rpc/protocols/http/routes.h"
#include "rpc/protocols/http/transport/http1_connection.h"
#include "rpc/protocols/http/transport/http2_connection.h"

namespace holdfast::server {

CapnpConnection::CapnpConnection(net::Socket socket, net::Offer offer, std::size_t max_frame_bytes,
                                 Callback<void()> closed) {
  net::FramedStreamOptions options;
  options.max_frame_bytes = max_frame_bytes;
  options.max_sent_frame_bytes = limits::kMaxAnswerFrameBytes;
  options.counters = &counters_;
  options.coalesce_writes = true;  // what is answered in a busy while leaves together
  auto stream = kj::heap<net::MessageStream>(std::move(socket), options);
  net::RpcLimits limits;
  limits.max_frame_bytes = max_frame_bytes;
  connection_ = std::make_unique<net::RpcConnection>(kj::mv(stream), kj::mv(offer), limits);
  over_ = connection_->on_disconnect()
              .catch_([](kj::Exception&&) {})
              .then([closed = std::move(closed)]() mutable { closed(); })
              .eagerlyEvaluate(nullptr);
}

namespace {

/// A port that takes both protocols has connections over IPv4 at addresses of IPv6: "::ffff:127.0.0.1".
bool came_over_loopback(const net::Socket& socket) {
  constexpr std::string_view kMapped = "::ffff:";
  const Endpoint& local = socket.local();
  const bool is_mapped = local.host.starts_with(kMapped);
  return net::is_loopback({is_mapped ? local.host.substr(kMapped.size()) : local.host, local.port});
}

}  // namespace

void Protocols::set_cors(const std::optional<std::vector<std::string>>& origins) {
  is_cors_set_ = origins.has_value();
  cors_origins_ = origins && std::ranges::count(*origins, "*") == 0 ? origins : std::nullopt;
}

std::unique_ptr<net::ServedConnection> Protocols::serve(net::Protocol spoken, net::Socket socket,
                                                        Callback<void()> closed) {
  rpc::ProtocolContext& context = api_server_.protocols();
  const rpc::http::Access access{.is_on_loopback = came_over_loopback(socket),
                                 .is_certified = socket.has_verified_certificate(),
                                 .host_names = host_names_,
                                 .proxy_names = proxy_names_,
                                 .is_encrypted = socket.is_encrypted(),
                                 .console = console_,
                                 .consul = &rpc::consul::api(),
                                 .cors_origins = cors_origins_,
                                 .is_cors_set = is_cors_set_};
  const std::shared_ptr<const rpc::Caller> caller = admit(socket);
  switch (spoken) {
    case net::Protocol::kHttp2:
      return serve_http2(std::move(socket), access, caller, std::move(closed));
    case net::Protocol::kHttp1:
      return serve_http1(std::move(socket), access, caller, std::move(closed));
    case net::Protocol::kCapnp:
      break;
  }
  return std::make_unique<CapnpConnection>(std::move(socket), api_server_.offer(caller),
                                           context.limits.frame_bytes(), std::move(closed));
}

std::unique_ptr<net::ServedConnection> Protocols::serve_pages(net::Protocol spoken, net::Socket socket,
                                                              Callback<void()> closed) {
  const std::shared_ptr<const rpc::Caller> caller = admit(socket);
  const rpc::http::Access access{.has_api = false};
  if (spoken == net::Protocol::kHttp2 && socket.is_encrypted())
    return serve_http2(std::move(socket), access, caller, std::move(closed));
  return serve_http1(std::move(socket), access, caller, std::move(closed));
}

std::unique_ptr<net::ServedConnection> Protocols::serve_http1(
    net::Socket socket, const rpc::http::Access& access, const std::shared_ptr<const rpc::Caller>& caller,
    Callback<void()> closed) {
  auto routes = std::make_unique<rpc::http::Routes>(api_server_.protocols(), access, caller);
  return std::make_unique<rpc::http::Http1Connection>(loop_, std::move(socket), std::move(routes),
                                                      std::move(closed));
}

std::unique_ptr<net::ServedConnection> Protocols::serve_http2(
    net::Socket socket, const rpc::http::Access& access, const std::shared_ptr<const rpc::Caller>& caller,
    Callback<void()> closed) {
  rpc::ProtocolContext& context = api_server_.protocols();
  auto routes = std::make_unique<rpc::http::Routes>(context, access, caller);
  const auto create_grpc = [&, accounts =
                                   socket.accounts()](net::Http2Service& http) -> kj::Own<net::Http2Service> {
    if (!access.has_api) return {&http, kj::NullDisposer::instance};  // no gRPC
    return kj::heap<rpc::etcd::GrpcService>(context, caller, access.is_encrypted, &http, accounts);
  };
  return std::make_unique<rpc::http::Http2Connection>(
      loop_, std::move(socket), std::move(routes), create_grpc, rpc::etcd::max_message_bytes(context.limits),
      std::move(closed));
}

std::shared_ptr<const rpc::Caller> Protocols::admit(const net::Socket& socket) {
  tls::Holder holder = ignores_certificate_users_ ? tls::Holder() : socket.certificate_holder();
  // ClientConnections lets the socket count its bytes in the connection's record.
  return api_server_.protocols().admit(
      {.address = socket.remote().to_string(),
       .user = std::move(holder.name),
       .names = std::move(holder.names),
       .link = std::static_pointer_cast<rpc::ConnectionRecord>(socket.accounts().bytes)});
}

}  // namespace holdfast::server
