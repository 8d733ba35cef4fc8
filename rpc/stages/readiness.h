#pragma once

#include "node/node.h"
#include "rpc/call_options.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

/// Until its migration is complete, a member executes only the requests that diagnose it or rescue its data.
/// Errors: kUnavailable.
Result<void> check_is_ready(const node::Node& node, const CallOptions& options, const Request& request,
                            const Route& route);

/// A member that was upgraded alone finds no leader, so its clients should try other members without waiting.
/// Errors: kUnavailable.
Result<void> check_is_not_stranded(const node::Node& node, const Request& request, const Route& route);

/// Returns: `no_leader`, or the more helpful error of a member that waits for its migration.
Error explain_missing_leader(const node::Node& node, Error no_leader);

}  // namespace holdfast::rpc
