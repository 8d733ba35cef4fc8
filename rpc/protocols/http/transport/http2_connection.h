#pragma once

#include <kj/async.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/callback.h"
#include "net/event_loop.h"
#include "net/http2/connection.h"
#include "net/served_connection.h"
#include "net/socket.h"
#include "node/lifetime.h"
#include "rpc/protocols/http/transport/http2_request.h"
#include "rpc/protocols/http/transport/service.h"

namespace holdfast::rpc::http {

/// An HTTP/2 connection. Passes any number of concurrent requests to a service. Thread: the loop's.
class Http2Connection final : public net::ServedConnection,
                              private net::Http2Service,
                              private kj::TaskSet::ErrorHandler {
 public:
  /// Creates the gRPC service, which receives every new stream and passes the other requests to `http`.
  using CreateGrpc = Callback<kj::Own<net::Http2Service>(net::Http2Service& http)>;

  /// A request of `max_message_bytes` fits in the flow-control window of its stream. `closed` runs once, when
  /// the connection has closed and its requests have ended, and may destroy this object.
  Http2Connection(net::EventLoop& loop, net::Socket socket, std::unique_ptr<Service> service,
                  CreateGrpc create_grpc, std::size_t max_message_bytes, Callback<void()> closed);
  ~Http2Connection() noexcept override {}  // an exception from a destructor of KJ is a bug here

  std::uint64_t received() const override { return connection_ ? connection_->received() : received_; }
  bool owes_answers() const override { return connection_ && connection_->owes_answers(); }
  bool has_open_requests() const override { return connection_ && connection_->has_open_requests(); }
  void stop() override;
  bool reject_partial_requests(std::size_t bytes) override {
    return connection_ && connection_->reject_partial_requests(bytes);
  }

 private:
  class Exchange;

  std::unique_ptr<net::Http2Exchange> open(net::Http2Stream& stream, const net::HttpHead& head) override;
  void taskFailed(kj::Exception&&) override {}  // the client has closed the stream
  void ended();

  // Each field may use the earlier fields during destruction.
  net::EventLoop& loop_;
  Callback<void()> closed_;
  const std::unique_ptr<Service> service_;
  const net::BufferAccounts accounts_;
  AnswerTurns turns_;
  kj::TaskSet abandoned_{*this};  // requests that continue after their streams have closed
  kj::Own<net::Http2Service> grpc_;
  std::uint64_t received_ = 0;  // the final count of connection_
  std::optional<net::Http2Connection> connection_;
  kj::Promise<void> done_ = nullptr;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc::http
