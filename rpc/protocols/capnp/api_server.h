#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "base/logging.h"
#include "net/alarm.h"
#include "net/capnp/direct_calls.h"
#include "net/encryption.h"
#include "net/event_loop.h"
#include "node/ports/member_calls.h"
#include "rpc/loop.h"
#include "rpc/protocols/capnp/member_call_server.h"
#include "rpc/protocols/capnp/member_clients.h"
#include "rpc/protocols/capnp/pacing_queue.h"
#include "rpc/service_context.h"

namespace holdfast::rpc {

/// The call layer's loop over the process's.
class CallLoop final : public Loop {
 public:
  explicit CallLoop(net::EventLoop& loop) : loop_(loop) {}

  Instant now() const override { return loop_.now(); }
  Instant recent() const override { return loop_.recent(); }
  void post(Callback<void()> task) override { loop_.post(std::move(task)); }
  std::unique_ptr<Timer> after(Duration delay, Callback<void()> task) override {
    return std::make_unique<AlarmTimer>(loop_, delay, std::move(task));
  }

 private:
  struct AlarmTimer final : Timer {
    AlarmTimer(net::EventLoop& loop, Duration delay, Callback<void()> task) : alarm(loop) {
      alarm.set_after(delay, std::move(task));
    }
    net::Alarm alarm;
  };

  net::EventLoop& loop_;
};

/// Serves schema/api.capnp over one node, to clients and to other members. Thread: the loop's. Connections
/// that hold what offer() gave are closed, and the loop has turned once, before the server and the node are
/// destroyed: what a closed connection cancels ends in the loop's next turn.
class ApiServer {
 public:
  /// `member_calls`: to and from other members; null: there are none. `to_members`: how
  /// such connections are encrypted.
  ApiServer(net::EventLoop& loop, node::Node& node, Identity identity, LogSink& logging,
            DataDirectory data_directory = {}, node::MemberCalls* member_calls = nullptr,
            net::Encryption to_members = {}, const RequestLimits& limits = {});

  /// What a connection of `caller`, whom protocols() has admitted, is offered.
  net::Offer offer(std::shared_ptr<const Caller> caller);
  ServiceContext& context() { return context_; }
  /// For the other protocols, which are served alongside this one.
  ProtocolContext& protocols() { return context_.protocols; }
  /// The node is stopping: calls that wait for as long as it takes are refused.
  void stop();

 private:
  CallLoop loop_;
  ResponsePacing pacing_;
  MemberClients others_;
  ServiceContext context_;
  std::optional<MemberCallServer> member_call_server_;
};

}  // namespace holdfast::rpc
