#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "base/callback.h"
#include "base/logging.h"
#include "node/node.h"
#include "rpc/call.h"
#include "rpc/service_context.h"
#include "tests/sim/auth/plain_secrets.h"

namespace holdfast::sim {

/// Answers calls as rpc/ does it, in one member's process.
class Service {
 public:
  using Answered = Callback<void(Result<rpc::Answer>)>;

  /// What it needs of its process.
  struct Ports {
    node::Executor& executor;
    PlainSecrets::After after;
    rpc::OtherMembers& others;
  };

  Service(Ports ports, node::Node& node, rpc::Identity identity, Random random);
  ~Service();
  rpc::ServiceContext& context() { return context_; }
  rpc::MemberStatus status() const { return rpc::own_status(context_.member); }
  /// As the member's own call, which needs no rights and is not passed on. Which member is asked, and the way
  /// there and back, is the simulator's: door.h.
  void call(rpc::Request request, Duration timeout, const state::Stamp& stamp, Answered answered);
  void call(rpc::Request request, const rpc::CallOptions& options, Answered answered);
  std::shared_ptr<const rpc::Caller> with_token(const std::shared_ptr<const rpc::Caller>& connection,
                                                const std::string& token) const {
    return context_.gate.with_token(connection, token);
  }

  /// Runs `task` in the process after a while, unless that ends before.
  void after(Duration delay, Callback<void()> task) const { ports_.after(delay, std::move(task)); }
  /// `work` lives until it is dropped, or the process ends.
  void keep(std::shared_ptr<void> work) { kept_.push_back(std::move(work)); }
  void drop(const void* work);

 private:
  class Loop;
  class OneCall;

  Ports ports_;
  std::unique_ptr<Loop> loop_;
  PlainSecrets secrets_;
  NullLogSink logging_;
  rpc::ServiceContext context_;
  std::uint64_t last_ = 0;
  std::map<std::uint64_t, std::unique_ptr<OneCall>> calls_;
  std::list<std::shared_ptr<void>> kept_;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::sim
