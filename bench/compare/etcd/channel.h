#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/endpoint.h"
#include "bench/compare/http2_session.h"

namespace holdfast::bench::etcd {

/// gRPC calls to one server over one HTTP/2 connection. It costs far less processor time than the gRPC
/// library: what the load generator uses is lost to the servers. All functions throw std::runtime_error if
/// the connection is lost.
class Channel {
 public:
  /// `error` is empty if the call succeeded. `message` is valid during the call.
  using OnAnswer = std::function<void(const std::string& error, std::string_view message)>;

  /// Connects. Requires: the host is an IPv4 address.
  explicit Channel(const Endpoint& endpoint);
  ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  /// `method` must outlive the call, which is sent with the next flush().
  void call(std::string_view method, std::string_view message, OnAnswer on_answer);
  void flush();
  /// Takes what has arrived, and calls OnAnswer for each call that ended.
  void receive();
  int descriptor() const { return socket_; }

 private:
  struct Call;

  const std::string authority_;
  const int socket_;
  std::string outgoing_;
  Http2Session<Call> session_;
};

}  // namespace holdfast::bench::etcd
