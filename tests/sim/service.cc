#include "tests/sim/service.h"

#include <utility>

namespace holdfast::sim {

class Service::Loop final : public rpc::Loop {
 public:
  explicit Loop(const Ports& ports) : ports_(ports) {}
  Instant now() const override { return ports_.executor.now(); }
  void post(Callback<void()> task) override { ports_.executor.post(std::move(task)); }
  std::unique_ptr<Timer> after(Duration delay, Callback<void()> task) override {
    auto timer = std::make_unique<GuardingTimer>();
    ports_.after(delay, timer->lifetime.guard(std::move(task)));
    return timer;
  }

 private:
  struct GuardingTimer final : Timer {
    node::Lifetime lifetime;
  };

  const Ports& ports_;
};

class Service::OneCall final : public rpc::Call {
 public:
  OneCall(rpc::ServiceContext& context, rpc::Request request, const rpc::CallOptions& options,
          Answered answered)
      : Call(context, std::move(request), options, nullptr), answered_(std::move(answered)) {}

 private:
  void answered(Result<rpc::Answer> answer) override { answered_(std::move(answer)); }

  Answered answered_;
};

Service::Service(Ports ports, node::Node& node, rpc::Identity identity, Random random)
    : ports_(std::move(ports)),
      loop_(std::make_unique<Loop>(ports_)),
      secrets_(ports_.after, random),
      context_(*loop_, node, std::move(identity), {}, ports_.others) {
  context_.gate.open(secrets_, logging_);
}

Service::~Service() = default;

void Service::call(rpc::Request request, Duration timeout, const state::Stamp& stamp, Answered answered) {
  rpc::CallOptions options;
  options.timeout = timeout;
  options.stamp = stamp;
  options.reach = rpc::Reach::kThisMember;
  call(std::move(request), options, std::move(answered));
}

void Service::drop(const void* work) {
  kept_.remove_if([work](const std::shared_ptr<void>& kept) { return kept.get() == work; });
}

void Service::call(rpc::Request request, const rpc::CallOptions& options, Answered answered) {
  const std::uint64_t number = ++last_;
  // It must not be destroyed while it answers.
  auto end = [this, number, answered = std::move(answered)](Result<rpc::Answer> answer) mutable {
    ports_.executor.post(lifetime_.guard([this, number] { calls_.erase(number); }));
    answered(std::move(answer));
  };
  auto call = std::make_unique<OneCall>(context_, std::move(request), options, std::move(end));
  calls_.emplace(number, std::move(call)).first->second->start();
}

}  // namespace holdfast::sim
