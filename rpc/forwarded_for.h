#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/ip_network.h"
#include "base/result.h"
#include "rpc/call_options.h"

/// Finds the client behind trusted reverse proxies.
namespace holdfast::rpc {

/// The address of the client that sent a request through `connection`.
/// `header`: the values of all X-Forwarded-For headers, separated by commas.
/// Errors: kInvalidArgument if a trusted proxy has added something other than an IP address.
Result<IpAddress> client_address(const Caller& connection, std::string_view header,
                                 std::span<const IpNetwork> trusted_proxies);

/// Returns: `connection`, or a copy with Caller::client if the request came through a trusted proxy.
std::shared_ptr<const Caller> caller_behind_proxy(const std::shared_ptr<const Caller>& connection,
                                                  std::string_view header,
                                                  std::span<const IpNetwork> trusted_proxies);

}  // namespace holdfast::rpc
