#pragma once

#include "rpc/methods.h"

/// The properties of a request that follow from its row in the method table and from its fields.
namespace holdfast::rpc {

AnsweredBy answered_by(const Request& request);
IfLost if_lost(const Request& request);
/// True if the request is routed and retried as a read. That includes a transaction without writes.
inline bool is_read(const Request& request) { return if_lost(request) == IfLost::kReadAgain; }

/// True if this member's current state may serve the request, even if that state is stale.
bool is_serializable(const Request& request);
/// True for a write that keeps its order among the writes of its connection. Methods that wait or take
/// several steps are not ordered.
bool is_ordered_write(const Request& request);
/// True for an acquire that may queue. The claim's deadline limits that wait, and the call's timeout does
/// not.
bool waits_in_lock_queue(const Request& request);

}  // namespace holdfast::rpc
