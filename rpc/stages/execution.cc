#include "rpc/stages/execution.h"

#include <cstddef>
#include <utility>
#include <variant>

#include "rpc/propose.h"
#include "rpc/request_traits.h"
#include "rpc/service_context.h"

namespace holdfast::rpc {

namespace {

/// Passes read() the parameters that it declares.
template <ReadMethod Method>
auto invoke_read(ServiceContext& context, const Method& method, [[maybe_unused]] UserId user) {
  if constexpr (requires { method.read(context.node); }) {
    return method.read(context.node);
  } else if constexpr (requires { method.read(context.node, context.gate, user); }) {
    return method.read(context.node, context.gate, user);
  } else if constexpr (requires { method.read(context); }) {
    return method.read(context);
  } else {
    return method.read(context, user);
  }
}

template <ReadMethod Method>
Result<Answer> read_response(ServiceContext& context, const Request& request, UserId user) {
  auto response = invoke_read(context, std::get<Method>(request), user);
  if (!response) return fail(std::move(response.error()));
  return Answer(std::move(*response));
}

using ReadFunction = Result<Answer> (*)(ServiceContext&, const Request&, UserId);

/// Not a template, so that its callbacks are compiled once for all reads.
void execute_read(ServiceContext& context, const Request& request, ReadFunction read, std::size_t cost,
                  Duration timeout, Pending pending) {
  auto ready = [&context, &request, read, cost,
                pending = std::move(pending)](Result<void> confirmed) mutable {
    if (!confirmed) return pending.end(fail(std::move(confirmed.error())));
    pending.schedule_response(
        cost, [&context, &request, read, user = pending.user()] { return read(context, request, user); });
  };
  if (is_serializable(request)) return ready({});
  context.node.linearizable_read(timeout, std::move(ready));
}

template <typename Response>
void execute_write(ServiceContext& context, state::Operation&& operation, const CallOptions& options,
                   Duration timeout, Pending pending) {
  propose<Response>(context, std::move(operation), options, timeout, std::move(pending),
                    [](Pending applied, Response response) { applied.end(Answer(std::move(response))); });
}

template <typename Method>
void dispatch_method(ServiceContext& context, const Method& method, const Request& request,
                     const CallOptions& options, Duration timeout, Pending pending) {
  using Response = typename RowOf<Method>::Answer;
  if constexpr (ReadMethod<Method>) {
    std::size_t cost = 1;
    if constexpr (requires { method.cost(); }) cost = method.cost();
    execute_read(context, request, &read_response<Method>, cost, timeout, std::move(pending));
  } else if constexpr (requires { method.start(context.node, options, timeout, std::declval<Pending>()); }) {
    method.start(context.node, options, timeout, std::move(pending));
  } else if constexpr (MultiStepMethod<Method>) {
    method.start(context, options, timeout, std::move(pending));
  } else if constexpr (requires { method.operation(context.node); }) {
    execute_write<Response>(context, method.operation(context.node), options, timeout, std::move(pending));
  } else {
    // The call keeps its own copy for a retry and for the audit log.
    execute_write<Response>(context, state::Operation(method), options, timeout, std::move(pending));
  }
}

}  // namespace

void execute_method(ServiceContext& context, const Request& request, const CallOptions& options,
                    Duration timeout, Pending pending) {
  std::visit(
      [&](const auto& method) {
        dispatch_method(context, method, request, options, timeout, std::move(pending));
      },
      request);
}

}  // namespace holdfast::rpc
