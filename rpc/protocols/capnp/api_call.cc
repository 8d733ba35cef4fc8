#include "rpc/protocols/capnp/api_call.h"

#include <utility>
#include <variant>

#include "base/limits.h"
#include "net/capnp/compatibility.h"
#include "rpc/protocols/capnp/pacing_queue.h"

namespace holdfast::rpc {

namespace {

bool is_large(capnp::MessageSize size) { return size.wordCount * sizeof(capnp::word) >= 32 * limits::kKiB; }

/// For the RPC system, which waits for a promise.
struct PromisedCall {
  template <typename... Arguments>
  explicit PromisedCall(kj::PromiseFulfiller<void>& fulfiller, Arguments&&... arguments)
      : call(fulfiller, nullptr, std::forward<Arguments>(arguments)...) {
    call.start();
  }
  ApiCall call;
};

class AskedCall final : public Call {
 public:
  AskedCall(kj::PromiseFulfiller<Result<Answer>>& fulfiller, const CallLayer& layer, Request request,
            const CallOptions& options)
      : Call(layer, std::move(request), options, nullptr), fulfiller_(fulfiller) {
    start();
  }
  ~AskedCall() noexcept override {}

 private:
  void answered(Result<Answer> answer) override { fulfiller_.fulfill(std::move(answer)); }

  kj::PromiseFulfiller<Result<Answer>>& fulfiller_;
};

}  // namespace

bool is_worth_delaying(const Answer& answer, capnp::MessageSize size) {
  return is_large(size) &&
         (std::holds_alternative<RangePage>(answer) || std::holds_alternative<TransactionAnswer>(answer) ||
          std::holds_alternative<node::ChangesPage>(answer));
}

kj::Promise<Result<Answer>> ask(const CallLayer& layer, Request request, const CallOptions& options) {
  return net::new_adapted_promise<Result<Answer>, AskedCall>(layer, std::move(request), options);
}

ApiCall::ApiCall(kj::PromiseFulfiller<void>& fulfiller, net::DirectCall* direct, ClientConnection& connection,
                 const ApiMethod& method, Request&& request, const CallOptions& options, RawContext context)
    : Call(connection.context, std::move(request), options, &connection.writes),
      fulfiller_(fulfiller),
      direct_(direct),
      pacing_(*connection.context.pacing),
      method_(method),
      context_(context) {}

void ApiCall::answered(Result<Answer> answer) {
  const auto size = answer ? method_.answer_size(*answer) : kShortAnswer;
  if (direct_) {
    write_results(answer, size);
    if (is_large(size)) direct_->when_flushed(time_sending());
    return;
  }
  if (!answer || !is_worth_delaying(*answer, size)) return write_results(answer, size);
  delayed_results_ = pacing_.large_results.wait()
                         .then([this, size, answer = std::move(answer)] { write_results(answer, size); })
                         .eagerlyEvaluate(nullptr);
}

void ApiCall::write_results(const Result<Answer>& answer, capnp::MessageSize size) {
  auto exception = kj::runCatchingExceptions([&] {
    method_.fill(answer, context_.getResults(size));
    fulfiller_.fulfill();
  });
  KJ_IF_MAYBE (failure, exception) {
    fulfiller_.reject(kj::mv(*failure));
  }
}

kj::Promise<void> answer(ClientConnection& connection, Reach reach, const ApiMethod& method,
                         RawContext context, net::DirectCall* direct) {
  if (method.local) return method.local(connection, context);
  const auto params = context.getParams();
  Result<Request> request = method.read(params);
  if (!request) {
    method.fill(fail(std::move(request.error())), context.getResults(kShortAnswer));
    return kj::READY_NOW;
  }
  CallOptions options = options_of(connection, method.read_call(params));
  options.reach = reach;
  context.releaseParams();
  if (!direct) {
    return net::new_adapted_promise<void, PromisedCall>(connection, method, *std::move(request), options,
                                                        context);
  }
  auto call = kj::heap<ApiCall>(*direct, direct, connection, method, *std::move(request), options, context);
  ApiCall& kept = *call;
  direct->keep(kj::mv(call));
  kept.start();
  return kj::READY_NOW;
}

}  // namespace holdfast::rpc
