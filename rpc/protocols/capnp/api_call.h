#pragma once

#include <kj/async.h>

#include "net/capnp/direct_answers.h"
#include "rpc/call.h"
#include "rpc/protocols/capnp/api_method.h"
#include "rpc/protocols/capnp/client_connection.h"

namespace holdfast::rpc {

/// A call of the API that the call layer answers. Fulfilled when its results are written. Thread: the loop's.
class ApiCall final : public Call {
 public:
  /// `direct` is the fulfiller, if the call came past the RPC system; else null.
  ApiCall(kj::PromiseFulfiller<void>& fulfiller, net::DirectCall* direct, ClientConnection& connection,
          const ApiMethod& method, Request&& request, const CallOptions& options, RawContext context);
  ~ApiCall() noexcept override {}  // what KJ's types throw when they are destroyed is a bug here

 private:
  void answered(Result<Answer> answer) override;
  void write_results(const Result<Answer>& answer, capnp::MessageSize size);
  bool has_room() const override { return !direct_ || direct_->has_room(); }
  void when_room(Callback<void()> then) override { direct_->when_room(std::move(then)); }

  kj::PromiseFulfiller<void>& fulfiller_;
  net::DirectCall* const direct_;
  ResponsePacing& pacing_;
  const ApiMethod& method_;
  RawContext context_;
  kj::Promise<void> delayed_results_ = nullptr;
};

/// A large result that shares its keys with the state, and therefore takes little memory until it is copied.
bool is_worth_delaying(const Answer& answer, capnp::MessageSize size);

/// Asks the call layer for something on the way to another answer.
kj::Promise<Result<Answer>> ask(const CallLayer& layer, Request request, const CallOptions& options);

/// Carries out a call of that method: by `direct`, if that is not null, which then has it; else by what is
/// returned.
kj::Promise<void> answer(ClientConnection& connection, Reach reach, const ApiMethod& method,
                         RawContext context, net::DirectCall* direct);

}  // namespace holdfast::rpc
