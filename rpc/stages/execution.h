#pragma once

#include "rpc/call_layer.h"
#include "rpc/methods.h"
#include "rpc/pending.h"

namespace holdfast::rpc {

/// Runs the request's method on this member, and delivers the outcome through `pending`. rpc/method.h
/// describes the three kinds of handlers.
void execute_method(ServiceContext& context, const Request& request, Duration timeout, Pending&& pending);

}  // namespace holdfast::rpc
