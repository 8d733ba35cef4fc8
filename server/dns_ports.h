#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string_view>
#include <vector>

#include "base/logging.h"
#include "base/result.h"
#include "net/alarm.h"
#include "net/event_loop.h"
#include "node/lifetime.h"
#include "rpc/protocols/dns/responder.h"
#include "rpc/service_context.h"
#include "server/datagram_socket.h"
#include "server/host_cache.h"
#include "server/listening.h"
#include "server/options/options.h"

namespace holdfast::server {

/// The addresses of --dns-listen, over UDP and TCP. Thread: the loop's.
class DnsPorts {
 public:
  /// A further one takes the place of the one that was answered longest ago.
  static constexpr std::size_t kMaxConnections = 128;

  /// Takes the ports; nothing is answered before start(). `options` outlive it. Errors: as listen_on().
  static Result<std::unique_ptr<DnsPorts>> open(const Options& options, net::EventLoop& loop,
                                                LogSink& logging);
  ~DnsPorts();

  /// `context` outlives it.
  void start(rpc::ServiceContext& context, std::uint64_t seed);

 private:
  class Connection;

  DnsPorts(const Options& options, net::EventLoop& loop, LogSink& logging);

  /// Repeats a linearizable read until it succeeds, and with --dns-max-stale indefinitely.
  void catch_up(node::Node& node);
  void received(DatagramSocket& socket, std::string_view bytes, const DatagramSocket::Path& path);
  void accept(net::Socket socket);

  const Options& options_;
  net::EventLoop& loop_;
  LogSink& logging_;

  Listeners listeners_;
  std::vector<std::unique_ptr<DatagramSocket>> sockets_;
  std::unique_ptr<rpc::dns::Responder> responder_;  // from start() on
  HostCache hosts_;                                 // destroyed before the responder that it calls back
  std::list<Connection> connections_;               // the one that was answered longest ago first
  net::Alarm next_attempt_;                         // to catch up
  node::Lifetime lifetime_;
};

}  // namespace holdfast::server
