#pragma once

#include <kj/async.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/callback.h"
#include "net/event_loop.h"
#include "net/http2/connection.h"
#include "net/served_connection.h"
#include "net/socket.h"
#include "node/lifetime.h"
#include "rpc/etcd/grpc_service.h"
#include "rpc/http/client.h"
#include "rpc/http/http2_request.h"
#include "rpc/http/origin.h"
#include "rpc/service_context.h"

namespace holdfast::rpc::http {

/// The requests of one connection in HTTP/2 that are not gRPC's: any number at once. Thread: the loop's.
class Http2Requests final : public net::Http2Service, private kj::TaskSet::ErrorHandler {
 public:
  Http2Requests(ServiceContext& context, kj::Timer& timer, std::shared_ptr<const Caller> caller,
                const Access& access, net::BufferAccounts accounts)
      : context_(context),
        timer_(timer),
        caller_(std::move(caller)),
        access_(access),
        accounts_(std::move(accounts)),
        left_(*this) {}

  std::unique_ptr<net::Http2Exchange> open(net::Http2Stream& stream, const net::HttpHead& head) override;
  /// Done when nothing is done any more for requests whose streams have closed.
  kj::Promise<void> when_done() { return left_.onEmpty(); }

 private:
  class Exchange;

  void let_go(kj::Own<Http2Request> request);
  void taskFailed(kj::Exception&&) override {}  // nobody is there to be told

  ServiceContext& context_;
  kj::Timer& timer_;
  const std::shared_ptr<const Caller> caller_;  // owners: its connection and its calls
  const Access access_;
  const net::BufferAccounts accounts_;
  std::optional<Client> client_;  // once there was a request
  AnswerTurns turns_;
  kj::TaskSet left_;  // by their clients
};

/// A connection that speaks HTTP/2: etcd's API as gRPC, and all that HTTP/1.1 has.
class Http2Connection final : public net::ServedConnection {
 public:
  /// `closed` runs once, when the connection is over; it may destroy this.
  /// `context` and `loop` outlive the connection.
  Http2Connection(net::EventLoop& loop, ServiceContext& context, net::Socket socket, const Access& access,
                  const std::shared_ptr<const Caller>& caller, Callback<void()> closed);
  ~Http2Connection() noexcept override {}  // what KJ's types throw when destroyed is a bug here

  std::uint64_t received() const override { return connection_ ? connection_->received() : received_; }
  bool owes_answers() const override { return connection_ && connection_->owes_answers(); }
  void stop() override;
  bool reject_partial_requests(std::size_t bytes) override {
    return connection_ && connection_->reject_partial_requests(bytes);
  }

 private:
  void ended();

  net::EventLoop& loop_;
  Callback<void()> closed_;
  Http2Requests requests_;
  etcd::GrpcService grpc_;
  std::uint64_t received_ = 0;  // by the connection that was
  std::optional<net::Http2Connection> connection_;
  kj::Promise<void> done_ = nullptr;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc::http
