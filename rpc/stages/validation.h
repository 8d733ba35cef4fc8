#pragma once

#include "rpc/call_options.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

struct RequestLimits;

/// The checks before the first attempt. The size limits are those of the member that the client called, so
/// they do not apply to a forwarded request. validate() runs later, when the request is executed or
/// forwarded. Errors: kLimitExceeded; kInvalidArgument if the call asks to wait, but is not a blocking read.
Result<void> check_on_arrival(const RequestLimits& configured, const CallOptions& options,
                              const Request& request, const Route& route);

}  // namespace holdfast::rpc
