#pragma once

#include <kj/async.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "net/capnp/rpc_connection.h"
#include "net/event_loop.h"
#include "net/served_connection.h"
#include "net/socket.h"
#include "rpc/protocols/capnp/api_server.h"
#include "rpc/protocols/http/origin.h"
#include "schema/api.capnp.h"

namespace holdfast::server {

/// A client's connection that speaks Holdfast's own API.
class CapnpConnection final : public net::ServedConnection {
 public:
  CapnpConnection(net::Socket socket, net::Offer offer, std::size_t max_frame_bytes, Callback<void()> closed);
  ~CapnpConnection() noexcept override {}  // what KJ's types throw when they are destroyed is a bug here

  std::uint64_t received() const override { return counters_.frames_read; }
  bool owes_answers() const override {
    return connection_->unanswered_calls() > 0 || connection_->queued_bytes() > 0;
  }

 private:
  net::StreamCounters counters_;  // outlives the connection
  std::unique_ptr<net::RpcConnection> connection_;
  kj::Promise<void> over_ = nullptr;
};

/// Serves clients' connections, each in the protocol that is spoken on it: Holdfast's own, HTTP/2 with etcd's
/// gRPC API, or HTTP/1.1. Thread: the loop's.
class Protocols {
 public:
  /// `host_names`, `proxy_names`: see rpc::http::Access.
  Protocols(net::EventLoop& loop, rpc::ApiServer& api_server, std::vector<std::string> host_names = {},
            std::vector<std::string> proxy_names = {})
      : loop_(loop),
        api_server_(api_server),
        host_names_(std::move(host_names)),
        proxy_names_(std::move(proxy_names)) {}

  /// New connections serve the web console. `console` outlives the connections.
  void set_console(const rpc::http::Console& console) { console_ = &console; }

  /// Restricts etcd's JSON gateway to web pages of these origins, unless one of them is "*".
  /// Requires: no connection has been served yet.
  void set_cors(const std::optional<std::vector<std::string>>& origins);

  /// From now on, a client's certificate authenticates no user.
  void ignore_certificate_users() { ignores_certificate_users_ = true; }

  /// `closed` runs once, when the connection is over; the owner then destroys it later.
  std::unique_ptr<net::ServedConnection> serve(net::Protocol spoken, net::Socket socket,
                                               Callback<void()> closed);
  /// Health and metrics alone, over HTTP/1.1. With TLS also over HTTP/2, because the handshake offers it.
  std::unique_ptr<net::ServedConnection> serve_pages(net::Protocol spoken, net::Socket socket,
                                                     Callback<void()> closed);

 private:
  std::unique_ptr<net::ServedConnection> serve_http1(net::Socket socket, const rpc::http::Access& access,
                                                     const std::shared_ptr<const rpc::Caller>& caller,
                                                     Callback<void()> closed);
  std::unique_ptr<net::ServedConnection> serve_http2(net::Socket socket, const rpc::http::Access& access,
                                                     const std::shared_ptr<const rpc::Caller>& caller,
                                                     Callback<void()> closed);
  /// Who is at the other end of a connection.
  std::shared_ptr<const rpc::Caller> admit(const net::Socket& socket);

  net::EventLoop& loop_;
  rpc::ApiServer& api_server_;
  const std::vector<std::string> host_names_;
  const std::vector<std::string> proxy_names_;
  const rpc::http::Console* console_ = nullptr;
  bool ignores_certificate_users_ = false;
  std::optional<std::vector<std::string>> cors_origins_;  // nullopt: any origin
  bool is_cors_set_ = false;
};

}  // namespace holdfast::server
