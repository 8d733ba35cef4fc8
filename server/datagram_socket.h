#pragma once

#include <asio/ip/address.hpp>
#include <asio/ip/udp.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "base/callback.h"
#include "base/endpoint.h"
#include "base/result.h"
#include "net/event_loop.h"
#include "node/lifetime.h"

namespace holdfast::server {

/// A port of UDP for requests and their replies. Thread: the loop's.
class DatagramSocket {
 public:
  struct Path {
    asio::ip::udp::endpoint remote = {};
    asio::ip::address local = {};  ///< the one that was asked, also on a wildcard
  };
  /// The bytes are valid during the call, which must not destroy the socket.
  using Received = Callback<void(std::string_view bytes, const Path& path)>;

  /// Of a longer datagram `received` gets the first `max_bytes`.
  /// Errors: kUnavailable, "cannot listen on 127.0.0.1:53 for UDP: address already in use".
  static Result<std::unique_ptr<DatagramSocket>> open(net::EventLoop& loop, const Endpoint& endpoint,
                                                      std::size_t max_bytes, Received received);

  /// From the address that was asked, since the asker takes no other. What the kernel has no room for is
  /// lost.
  void reply(std::string_view bytes, const Path& path);

 private:
  DatagramSocket(net::EventLoop& loop, std::size_t max_bytes, Received received);

  void wait();
  /// Returns: false if nothing has arrived.
  bool receive();

  net::EventLoop& loop_;
  asio::ip::udp::socket socket_;
  std::string buffer_;
  Received received_;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::server
