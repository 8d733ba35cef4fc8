#include "rpc/stages/validation.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <variant>

#include "rpc/service_context.h"
#include "rpc/stages/blocking.h"
#include "schema/instance.h"

namespace holdfast::rpc {

namespace {

/// The bytes that count towards RequestLimits::bytes.
std::size_t limited_bytes(const Request& request) {
  if (const auto* const put = std::get_if<config::Put>(&request)) return put->key.size() + put->value.size();
  if (const auto* const transact = std::get_if<Transact>(&request))
    return state::content_bytes(transact->transaction);
  if (const auto* const edit = std::get_if<state::EditKeys>(&request)) return state::content_bytes(*edit);
  if (const auto* const registration = std::get_if<state::RegisterInstance>(&request))
    return registration->service.size() + instance_text_bytes(registration->instance);
  return 0;
}

Result<void> check_request_size(const state::Machine& machine, const RequestLimits& configured,
                                const Request& request) {
  // Members of the first release reject anything above the default limit.
  const bool may_be_larger = machine.feature_level() >= state::level::kSecondRelease;
  const std::size_t limit =
      may_be_larger ? configured.bytes : std::min(configured.bytes, limits::kMaxRequestBytes);
  if (const std::size_t bytes = limited_bytes(request); bytes > limit) {
    return fail(Errc::kLimitExceeded,
                "the request has " + std::to_string(bytes) + " bytes of keys and values, but the limit is " +
                    std::to_string(limit) + "; split the request, or raise holdfastd --max-request-bytes");
  }
  const auto* const transact = std::get_if<Transact>(&request);
  return transact ? state::check_operations(transact->transaction, configured.operations) : Result<void>();
}

}  // namespace

Result<void> check_on_arrival(const state::Machine& machine, const RequestLimits& configured,
                              const CallOptions& options, const Request& request) {
  if (options.reach == Reach::kCluster) {
    if (auto fits = check_request_size(machine, configured, request); !fits) return fits;
  }
  return options.wait ? check_can_wait(request) : Result<void>();
}

Result<void> validate(const Request& request) {
  return std::visit(
      []<typename Method>(const Method& method) -> Result<void> {
        if constexpr (requires { method.validate(); }) return method.validate();
        if constexpr (requires { state::OperationTraits<Method>::validate(method); }) {
          return state::OperationTraits<Method>::validate(method);
        }
        return {};
      },
      request);
}

}  // namespace holdfast::rpc
