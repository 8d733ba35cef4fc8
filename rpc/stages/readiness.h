#pragma once

#include "node/node.h"
#include "rpc/call_options.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

/// Until its migration is complete, a member executes only the requests that diagnose it or rescue its data.
/// Errors: kUnavailable.
Result<void> check_is_ready(const node::Node& node, const CallOptions& options, const Request& request,
                            const Route& route);

}  // namespace holdfast::rpc
