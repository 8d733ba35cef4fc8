#include "server/probes/address_rules.h"

#include <algorithm>

namespace holdfast::server {

namespace {

bool is_among(const std::vector<IpAddress>& addresses, const IpAddress& address) {
  return std::find(addresses.begin(), addresses.end(), address) != addresses.end();
}

/// 0.0.0.0 and ::. A connection to either reaches the caller's own host.
bool is_unspecified(const IpAddress& address) {
  constexpr std::array<std::uint8_t, 4> kZeros = {};
  return address == IpAddress() || address == IpAddress::from_bytes(kZeros);
}

/// Includes the IPv6 forms of 169.254.0.0/16. Ref: RFC 4291 section 2.5.5, RFC 6052 section 2.1
bool is_link_local(const IpAddress& address) {
  static const std::vector<IpNetwork> networks =
      *parse_networks("169.254.0.0/16,fe80::/10,::169.254.0.0/112,64:ff9b::169.254.0.0/112");
  return contains(networks, address);
}

bool is_on_own_host(const MemberHosts& members, const IpAddress& address) {
  return address.is_loopback() || is_among(members.own_addresses, address);
}

/// A wide network such as 0.0.0.0/0 does not open the member's own loopback interface.
bool is_in_networks(const std::vector<IpNetwork>& networks, const IpAddress& address) {
  constexpr unsigned kLoopbackPrefixBits = 104;
  return std::any_of(networks.begin(), networks.end(), [&](const IpNetwork& network) {
    return network.contains(address) &&
           (!address.is_loopback() ||
            (network.address.is_loopback() && network.prefix_bits >= kLoopbackPrefixBits));
  });
}

}  // namespace

std::vector<IpAddress> target_addresses(const CheckOrigin& origin, std::string_view host,
                                        const std::vector<IpAddress>& resolved) {
  if (const auto numeric = IpAddress::parse(host)) {
    const bool is_origin = is_unspecified(*numeric) || (numeric->is_localhost() && !origin.is_local);
    return {is_origin ? origin.address : *numeric};
  }
  std::vector<IpAddress> addresses;
  const auto add = [&addresses](const IpAddress& address) {
    if (!is_among(addresses, address)) addresses.push_back(address);
  };
  for (const IpAddress& address : resolved) {
    if (address.is_loopback() || is_unspecified(address)) add(origin.address);
    if (address.is_loopback() ? origin.is_local : !is_unspecified(address)) add(address);
  }
  if (addresses.empty()) add(origin.address);
  return addresses;
}

std::optional<std::string> reason_not_to_call(const CheckNetworks& allowed, const MemberHosts& members,
                                              const CheckOrigin& origin, const IpAddress& address,
                                              std::uint16_t port) {
  if (allowed.is_off) return "--check-networks is off";
  if (is_unspecified(address)) return "the address is unspecified, which --check-networks cannot allow";
  if (is_link_local(address)) return "the address is link-local, which --check-networks cannot allow";
  const bool is_own = is_on_own_host(members, address);
  if (members.ports.contains(port) && (is_own || is_among(members.member_addresses, address)))
    return "the port belongs to a member, which --check-networks cannot allow";
  if (address == origin.address || (origin.is_local && is_own)) return std::nullopt;
  if (is_in_networks(allowed.networks, address)) return std::nullopt;
  return "the check was registered from " + origin.address.to_string() +
         "; to allow other addresses, add their network to --check-networks on every member";
}

}  // namespace holdfast::server
