#include "rpc/stages/validation.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "rpc/member_info.h"
#include "rpc/stages/blocking.h"

namespace holdfast::rpc {

namespace {

Result<void> check_request_size(const state::Machine& machine, const RequestLimits& configured,
                                const Request& request, std::size_t bytes) {
  // Members of the first release reject anything above the default limit.
  const bool may_be_larger = machine.feature_level() >= state::level::kSecondRelease;
  const std::size_t limit =
      may_be_larger ? configured.bytes : std::min(configured.bytes, limits::kMaxRequestBytes);
  if (bytes > limit) {
    return fail(Errc::kLimitExceeded,
                "the request has " + std::to_string(bytes) + " bytes of keys and values, but the limit is " +
                    std::to_string(limit) + "; split the request, or raise holdfastd --max-request-bytes");
  }
  return visit_method(request,
                      [most = configured.operations]<typename Method>(const Method& method) -> Result<void> {
                        if constexpr (requires { &Method::check_operations; })
                          return method.check_operations(most);
                        return {};
                      });
}

}  // namespace

Result<void> check_on_arrival(const state::Machine& machine, const RequestLimits& configured,
                              const CallOptions& options, const Request& request, const Route& route) {
  if (options.reach == Reach::kCluster && Methods::kLimits[request.index()] == Limits::kRequestSize) {
    if (auto fits = check_request_size(machine, configured, request, route.content_bytes); !fits) return fits;
  }
  return options.wait ? check_can_wait(request) : Result<void>();
}

}  // namespace holdfast::rpc
