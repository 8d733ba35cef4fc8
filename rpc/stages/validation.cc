#include "rpc/stages/validation.h"

#include <cstddef>
#include <string>

#include "rpc/member_info.h"
#include "rpc/stages/blocking.h"

namespace holdfast::rpc {

namespace {

Result<void> check_request_size(const RequestLimits& configured, const Request& request, std::size_t bytes) {
  if (bytes > configured.bytes) {
    return fail(Errc::kLimitExceeded, "the request has " + std::to_string(bytes) +
                                          " bytes of keys and values, but the limit is " +
                                          std::to_string(configured.bytes) +
                                          "; split the request, or raise holdfastd --max-request-bytes");
  }
  return visit_method(request,
                      [most = configured.operations]<typename Method>(const Method& method) -> Result<void> {
                        if constexpr (requires { &Method::check_operations; })
                          return method.check_operations(most);
                        return {};
                      });
}

}  // namespace

Result<void> check_on_arrival(const RequestLimits& configured, const CallOptions& options,
                              const Request& request, const Route& route) {
  if (options.reach == Reach::kCluster && Methods::kLimits[request.index()] == Limits::kRequestSize) {
    if (auto fits = check_request_size(configured, request, route.content_bytes); !fits) return fits;
  }
  return options.wait ? check_can_wait(request) : Result<void>();
}

}  // namespace holdfast::rpc
