#pragma once

#include <kj/async.h>

#include <string>
#include <vector>

#include "base/result.h"
#include "net/event_loop.h"

namespace holdfast::sdk {

/// False for a numeric address, for localhost and for a malformed endpoint.
bool needs_lookup(const std::string& endpoint);

/// Returns: the distinct IP addresses of the endpoint's host, in the order that the system prefers.
/// Requires: needs_lookup(). Errors: kUnavailable.
kj::Promise<Result<std::vector<std::string>>> look_up_ips(net::EventLoop& loop, const std::string& endpoint);

}  // namespace holdfast::sdk
