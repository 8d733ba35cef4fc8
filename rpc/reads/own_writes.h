#pragma once

#include "rpc/methods.h"
#include "rpc/reads/read_fence.h"

/// Which calls close the ReadFence, and which calls it holds.
namespace holdfast::rpc {

/// Records the leader's response to a forwarded request, if the request is a write.
void record_acknowledgement(ReadFence& fence, const Request& request, const Answer& answer);

/// True for a local read or a new watch that could miss a write that this member has acknowledged.
bool must_await_own_writes(const ReadFence& fence, const state::Machine& machine, const Request& request);

}  // namespace holdfast::rpc
