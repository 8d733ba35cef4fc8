#pragma once

#include <asio/posix/stream_descriptor.hpp>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/ip_network.h"
#include "base/time.h"
#include "net/alarm.h"
#include "net/event_loop.h"
#include "node/lifetime.h"

namespace holdfast::server {

/// Sends single requests with libcurl, each on a new connection to one given address. It resolves no names,
/// follows no redirects, uses no proxy and presents no certificate. Thread: the loop's.
class CurlClient {
 public:
  enum class Method : std::uint8_t { kConnectOnly, kGet, kHead, kGrpc };

  struct Request {
    Method method = Method::kGet;
    std::string url = {};  ///< its host is used only for the Host header and for TLS
    IpAddress address = {};
    std::uint16_t port = 0;
    std::vector<std::string> headers = {};
    std::string body = {};  ///< for kGrpc
    bool skips_verify = false;
    milliseconds connect_timeout{0};
    milliseconds timeout{0};
  };

  enum class Failure : std::uint8_t {
    kNone,
    kNoResponse,       ///< no connection, a timeout, or the connection closed without a response
    kInvalidResponse,  ///< includes TLS errors
    kLocal,            ///< this process is out of descriptors or memory, which says nothing about the target
  };

  struct Response {
    Failure failure = Failure::kNone;
    std::string error = {};
    long status = 0;
    std::string reason = {};  ///< the text after the status code, as it was received
    std::string location = {};
    std::string grpc_status = {};
    std::string body = {};  ///< only for kGrpc, and only its start
  };

  /// Destroying it cancels the request. The request's callback may do so.
  class Transfer {
   public:
    virtual ~Transfer() = default;
  };

  /// Verifies certificates with the CAs in `ca_file`, or with the system's CAs if it is empty.
  /// Returns: null if the process is out of descriptors or memory.
  static std::unique_ptr<CurlClient> open(net::EventLoop& loop, std::string ca_file);
  /// Requires: all transfers have been destroyed.
  ~CurlClient();

  /// `done` runs once, never inside this call. Returns: null if the request could not be started.
  std::unique_ptr<Transfer> send(Request request, Callback<void(Response)> done);

 private:
  class CurlTransfer;

  CurlClient(net::EventLoop& loop, std::string ca_file);
  static int watch_socket(void* handle, int socket, int what, void* self, void* socket_data);
  static int set_timer(void* multi, long delay_ms, void* self);
  void wait_for_sockets();
  void advance(int socket, int events);

  const std::string ca_file_;
  const bool is_initialized_;
  void* multi_ = nullptr;
  // An epoll instance with all of curl's sockets. The loop waits only for this one descriptor, so curl can
  // close a socket at any time.
  asio::posix::stream_descriptor sockets_;
  net::Alarm timer_;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::server
