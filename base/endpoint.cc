#include "base/endpoint.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>

#include <strings.h>
#include <algorithm>
#include <charconv>
#include <memory>
#include "base/text.h"

namespace holdfast {
namespace {

bool is_any(const sockaddr& address) {
  if (address.sa_family == AF_INET) {
    return reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr == INADDR_ANY;
  }
  if (address.sa_family != AF_INET6) return false;
  const in6_addr& v6 = reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
  const bool zero_v4 = std::all_of(v6.s6_addr + 12, v6.s6_addr + 16, [](auto byte) { return byte == 0; });
  return IN6_IS_ADDR_UNSPECIFIED(&v6) || (IN6_IS_ADDR_V4MAPPED(&v6) && zero_v4);
}

bool is_ipv6(std::string_view text) {
  const std::string without_zone(text.substr(0, text.find('%')));
  in6_addr ignored{};
  return ::inet_pton(AF_INET6, without_zone.c_str(), &ignored) == 1;
}

/// Rejects a URL. `forms`: what the caller accepts instead.
Result<void> check_no_scheme(std::string_view text, std::string_view forms) {
  const std::size_t end = text.find("://");
  if (end == std::string_view::npos) return {};
  return fail(Errc::kInvalidArgument, "endpoint \"" + abbreviated(text) + "\" has the unsupported scheme \"" +
                                          abbreviated(text.substr(0, end)) + "\"; use " + std::string(forms) +
                                          ", for example 127.0.0.1:2379");
}

/// Returns: the scheme that was removed, in lower case, or an empty string. A final slash is removed too.
std::string_view strip_url(std::string& address) {
  std::string_view removed;
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (strncasecmp(address.c_str(), scheme.data(), scheme.size()) == 0) removed = scheme;
  }
  address.erase(0, removed.size());
  if (address.ends_with('/')) address.pop_back();
  return removed;
}

}  // namespace

/// The system's own parser decides: it reads "0", "0x0" and "::0" as any address, too. A numeric host is
/// never looked up.
bool Endpoint::is_wildcard() const {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return false;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, ::freeaddrinfo);
  return is_any(*found->ai_addr);
}

std::string Endpoint::to_string() const {
  const bool v6 = host.find(':') != std::string::npos;
  return (v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<Endpoint> parse_endpoint(std::string_view text) {
  const auto wrong = [&](std::string_view why) {
    return fail(Errc::kInvalidArgument, "endpoint \"" + abbreviated(text) + "\" " + std::string(why) +
                                            "; use HOST:PORT, for example 127.0.0.1:2379");
  };
  if (auto plain = check_no_scheme(text, "HOST:PORT"); !plain) return fail(plain.error());
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || text.ends_with(']')) return wrong("has no port");
  std::string_view host = text.substr(0, colon);
  const std::string_view digits = text.substr(colon + 1);
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return wrong(is_ipv6(host) || is_ipv6(text)
                     ? "is an IPv6 address without brackets, which must be written like [::1]:2379"
                     : "has too many colons");
  }
  if (host.empty()) return wrong("has no host");
  if (host == "*") return wrong("has * as its host, but the wildcard address is 0.0.0.0 or [::]");
  if (digits.find('/') != std::string_view::npos) return wrong("has a path");
  unsigned port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc() || end != digits.data() + digits.size() || port > 65535) {
    return wrong("has a port that is not a number from 0 to 65535");
  }
  return Endpoint{std::string(host), static_cast<std::uint16_t>(port)};
}

PastedEndpoint::PastedEndpoint(std::string_view text) : address(trimmed(text)) {
  const std::string_view scheme = strip_url(address);
  is_https = scheme == "https://";
  const std::string_view authority = std::string_view(address).substr(0, address.find('/'));
  const bool has_port = authority.find(':') != std::string_view::npos && !authority.ends_with(']');
  if (!scheme.empty() && !has_port) address.insert(authority.size(), is_https ? ":443" : ":80");
}

/// The port is required, because port 80 is rarely intended for a listener or a peer.
Result<Endpoint> parse_pasted_endpoint(std::string_view text) {
  std::string address(trimmed(text));
  const bool is_https = strip_url(address) == "https://";
  if (auto plain = check_no_scheme(address, "HOST:PORT or http://HOST:PORT"); !plain)
    return fail(plain.error());
  if (!is_https) return parse_endpoint(address);
  return fail(Errc::kInvalidArgument,
              "https:// does not enable TLS here; use " + address + " and set --certs");
}

Result<std::vector<Endpoint>> parse_endpoints(std::string_view text) {
  std::vector<Endpoint> endpoints;
  while (!text.empty()) {
    const std::size_t comma = text.find(',');
    auto endpoint = parse_pasted_endpoint(text.substr(0, comma));
    if (!endpoint) return fail(endpoint.error());
    endpoints.push_back(*std::move(endpoint));
    text = comma == std::string_view::npos ? std::string_view() : text.substr(comma + 1);
  }
  if (endpoints.empty())
    return fail(Errc::kInvalidArgument, "the list of endpoints is empty; use HOST:PORT[,HOST:PORT...]");
  return endpoints;
}

}  // namespace holdfast
