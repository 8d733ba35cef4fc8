#include "rpc/capnp/api_call.h"

#include <utility>

namespace holdfast::rpc {

namespace {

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
  AskedCall(kj::PromiseFulfiller<Result<Answer>>& fulfiller, ServiceContext& context, Request request,
            const CallOptions& options)
      : Call(context, std::move(request), options, nullptr), fulfiller_(fulfiller) {
    start();
  }
  ~AskedCall() noexcept override {}

 private:
  void answered(Result<Answer> answer) override { fulfiller_.fulfill(std::move(answer)); }

  kj::PromiseFulfiller<Result<Answer>>& fulfiller_;
};

}  // namespace

kj::Promise<Result<Answer>> ask(ServiceContext& context, Request request, const CallOptions& options) {
  return kj::newAdaptedPromise<Result<Answer>, AskedCall>(context, std::move(request), options);
}

ApiCall::ApiCall(kj::PromiseFulfiller<void>& fulfiller, net::DirectCall* direct, ClientConnection& connection,
                 const ApiMethod& method, Request request, const CallOptions& options, RawContext context)
    : Call(connection.context, std::move(request), options, &connection.writes),
      fulfiller_(fulfiller),
      direct_(direct),
      method_(method),
      context_(context) {}

void ApiCall::answered(Result<Answer> answer) {
  auto exception = kj::runCatchingExceptions([&] {
    const auto size = answer ? method_.answer_size(*answer) : kShortAnswer;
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
    context.allowCancellation();
    return kj::newAdaptedPromise<void, PromisedCall>(connection, method, *std::move(request), options,
                                                     context);
  }
  auto call = kj::heap<ApiCall>(*direct, direct, connection, method, *std::move(request), options, context);
  ApiCall& kept = *call;
  direct->keep(kj::mv(call));
  kept.start();
  return kj::READY_NOW;
}

}  // namespace holdfast::rpc
