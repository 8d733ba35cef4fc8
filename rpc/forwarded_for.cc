#include "rpc/forwarded_for.h"

#include <algorithm>
#include <vector>

#include "base/endpoint.h"
#include "base/text.h"

namespace holdfast::rpc {

namespace {

std::optional<IpAddress> parse_hop(std::string_view address) {
  const bool has_port = address.starts_with('[') || std::ranges::count(address, ':') == 1;
  return IpAddress::parse(has_port && !address.ends_with(']') ? address.substr(0, address.rfind(':'))
                                                              : address);
}

}  // namespace

Result<IpAddress> client_address(const Caller& connection, std::string_view header,
                                 std::span<const IpNetwork> trusted_proxies) {
  IpAddress origin = parse_hop(connection.address).value_or(IpAddress());
  if (header.empty() || !contains(trusted_proxies, origin)) return origin;
  // Each proxy appends an address. The client can forge everything to the left of its own.
  for (auto hops = split_list(header); !hops.empty() && contains(trusted_proxies, origin); hops.pop_back()) {
    const std::optional<IpAddress> hop = parse_hop(hops.back());
    if (!hop) {
      return fail(Errc::kInvalidArgument, "X-Forwarded-For contains \"" + abbreviated(hops.back()) +
                                              "\", which is not an IP address");
    }
    // Such a client is on the proxy's host, and must not get the privileges of a client on this member's
    // host.
    if ((hop->is_loopback() && !origin.is_loopback()) || (hop->is_localhost() && !origin.is_localhost()))
      break;
    origin = *hop;
  }
  return origin;
}

std::shared_ptr<const Caller> caller_behind_proxy(const std::shared_ptr<const Caller>& connection,
                                                  std::string_view header,
                                                  std::span<const IpNetwork> trusted_proxies) {
  if (header.empty()) return connection;
  const Result<IpAddress> client = client_address(*connection, header, trusted_proxies);
  if (!client || *client == parse_hop(connection->address)) return connection;
  return std::make_shared<const Caller>(Caller{.address = connection->address,
                                               .user = connection->user,
                                               .names = connection->names,
                                               .connection = connection->connection,
                                               .client = Endpoint{client->to_string(), 0}.to_string(),
                                               .link = connection->link});
}

}  // namespace holdfast::rpc
