#include "cli/own_address.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <optional>

#include "base/endpoint.h"

namespace holdfast::cli {

namespace {

/// Returns: nullopt for loopback and link-local addresses.
std::optional<std::string> reachable_text(const sockaddr& address) {
  std::array<char, NI_MAXHOST> host{};
  const socklen_t size = address.sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  if (getnameinfo(&address, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) != 0)
    return std::nullopt;
  const std::string text = host.data();
  const bool is_local =
      text.starts_with("127.") || text == "::1" || text.starts_with("169.254.") || text.starts_with("fe80:");
  return is_local ? std::nullopt : std::optional(text);
}

/// Connecting a datagram socket chooses a route, and sends nothing.
std::optional<std::string> address_towards(const Endpoint& endpoint) {
  addrinfo* found = nullptr;
  if (getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), nullptr, &found) != 0)
    return std::nullopt;
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(found, freeaddrinfo);
  const int probe = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_storage storage{};
  auto* const local = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  const bool has_route =
      connect(probe, found->ai_addr, found->ai_addrlen) == 0 && getsockname(probe, local, &size) == 0;
  close(probe);
  return has_route ? reachable_text(*local) : std::nullopt;
}

std::optional<std::string> address_of_first_interface() {
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return std::nullopt;
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owned(first, freeifaddrs);
  for (const int family : {AF_INET, AF_INET6}) {
    for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
      const bool is_connected = (one->ifa_flags & (IFF_RUNNING | IFF_LOOPBACK)) == IFF_RUNNING;
      if (!is_connected || one->ifa_addr == nullptr || one->ifa_addr->sa_family != family) continue;
      if (auto text = reachable_text(*one->ifa_addr)) return text;
    }
  }
  return std::nullopt;
}

}  // namespace

std::string own_address(const std::vector<std::string>& endpoints) {
  for (const std::string& text : endpoints) {
    const auto endpoint = parse_endpoint(text);
    if (const auto address = endpoint ? address_towards(*endpoint) : std::nullopt) return *address;
  }
  return address_of_first_interface().value_or("127.0.0.1");
}

}  // namespace holdfast::cli
