#pragma once

#include "rpc/call_options.h"
#include "rpc/methods.h"
#include "rpc/pending.h"

namespace holdfast::rpc {

/// Runs the request's method on this member, and delivers the outcome through `pending`. rpc/method_row.h
/// describes the kinds of methods.
void execute_method(ServiceContext& context, const Request& request, const CallOptions& options,
                    Duration timeout, Pending pending);

}  // namespace holdfast::rpc
