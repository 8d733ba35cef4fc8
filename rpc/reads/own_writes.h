#pragma once

#include "rpc/methods.h"

/// Which calls close the ReadFence, and which calls it holds.
namespace holdfast::rpc {

struct ServiceContext;

/// Records the leader's response to a forwarded write.
void record_acknowledgement(ServiceContext& context, const Request& write, const Answer& answer);

/// True for a local read or a new watch that could miss a write that this member has acknowledged.
bool must_await_own_writes(const ServiceContext& context, const Request& request);

}  // namespace holdfast::rpc
