#pragma once

#include <google/protobuf/message.h>

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "net/connect.h"
#include "net/listener.h"
#include "server/client_connections.h"
#include "server/protocols.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"
#include "tests/rpc/etcd/grpc_client.h"

namespace holdfast::test {

/// A member whose clients' port takes all protocols, as that of holdfastd does.
class GrpcServer {
 public:
  /// The leader's.
  explicit GrpcServer(Cluster& cluster, milliseconds first_message_within = milliseconds(60'000))
      : GrpcServer(cluster, cluster.leader(), first_message_within) {}
  GrpcServer(Cluster& cluster, Member& member, milliseconds first_message_within = milliseconds(60'000))
      : cluster_(cluster),
        protocols_(cluster.loop, *member.server),
        connections_(cluster.loop, first_message_within, cluster.logging) {
    auto opened = net::Listener::open(cluster.loop, Endpoint{"127.0.0.1", 0}, {}, [this](net::Socket socket) {
      connections_.take(std::move(socket),
                        [this](net::Protocol spoken, net::Socket accepted, Callback<void()> closed) {
                          return protocols_.serve(spoken, std::move(accepted), std::move(closed));
                        });
    });
    REQUIRE(opened);
    listener_ = std::move(*opened);
  }
  ~GrpcServer() {
    listener_.reset();
    connections_.clear();
    cluster_.loop.wait_scope().poll();
  }
  GrpcServer(const GrpcServer&) = delete;
  GrpcServer& operator=(const GrpcServer&) = delete;

  const Endpoint& endpoint() const { return listener_->endpoint(); }
  std::size_t connections() const { return listener_->connections(); }

  /// As when the member stops.
  void stop() { connections_.stop(); }

  std::unique_ptr<GrpcClient> connect() {
    std::unique_ptr<GrpcClient> client;
    const net::Connector connector(cluster_.loop, endpoint(), milliseconds(5000),
                                   [&](Result<net::Socket> made) {
                                     if (made) client = std::make_unique<GrpcClient>(std::move(*made));
                                   });
    REQUIRE(cluster_.run_until([&] { return client != nullptr; }));
    return client;
  }

 private:
  Cluster& cluster_;
  server::Protocols protocols_;
  server::ClientConnections connections_;
  std::unique_ptr<net::Listener> listener_;
};

}  // namespace holdfast::test
