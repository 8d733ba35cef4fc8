#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_network.h"

/// Decides which addresses a member may call for a check. See docs/compatibility/consul.md.
namespace holdfast::server {

/// The value of --check-networks.
struct CheckNetworks {
  bool is_off = false;
  std::vector<IpNetwork> networks = {};
};

/// The client that registered a check.
struct CheckOrigin {
  IpAddress address;
  bool is_local = false;  ///< it is on the host of the member that runs the check
};

/// Where the members are.
struct MemberHosts {
  std::vector<IpAddress> own_addresses = {};     ///< of this host's interfaces
  std::vector<IpAddress> member_addresses = {};  ///< the advertised addresses of all members
  std::set<std::uint16_t> ports = {};            ///< every port that any member is known to listen on
};

/// Returns the addresses that the host in a check stands for, in the order in which to try them. Never empty.
/// `resolved` is the result of the lookup, and is ignored if the host is a numeric address.
std::vector<IpAddress> target_addresses(const CheckOrigin& origin, std::string_view host,
                                        const std::vector<IpAddress>& resolved);

/// Returns: why the address must not be called, or nothing if it may be called.
std::optional<std::string> reason_not_to_call(const CheckNetworks& allowed, const MemberHosts& members,
                                              const CheckOrigin& origin, const IpAddress& address,
                                              std::uint16_t port);

}  // namespace holdfast::server
