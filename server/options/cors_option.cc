#include "server/options/cors_option.h"

#include <arpa/inet.h>

#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/letter_case.h"
#include "base/text.h"

namespace holdfast::server {
namespace {

std::unexpected<Error> invalid_origin(const std::string& text, const std::string& problem) {
  return fail(Errc::kInvalidArgument, "\"" + abbreviated(text) + "\" " + problem);
}

/// Requires: `host` is in lower case. Returns: nullopt if it is neither a name nor an IP address.
std::optional<std::string> normal_origin_host(const std::string& host) {
  if (host.starts_with('[') && host.ends_with(']')) {
    in6_addr address{};
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (inet_pton(AF_INET6, host.substr(1, host.size() - 2).c_str(), &address) != 1) return std::nullopt;
    return "[" + std::string(inet_ntop(AF_INET6, &address, text.data(), text.size())) + "]";
  }
  if (host.empty() || host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-._") != std::string::npos)
    return std::nullopt;
  return host;
}

/// Returns: ":8080" for "8080", an empty string for the scheme's default port, and nullopt for an invalid
/// port.
std::optional<std::string> normal_origin_port(std::string_view scheme, std::string_view digits) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc() || end != digits.data() + digits.size() || port == 0) return std::nullopt;
  const bool is_default = (scheme == "http" && port == 80) || (scheme == "https" && port == 443);
  return is_default ? "" : ":" + std::to_string(port);
}

/// Returns: the origin as browsers send it: in lower case, without a default port or a trailing slash.
/// Any scheme is accepted, because browser extensions and desktop applications have their own schemes.
Result<std::string> normal_origin(const std::string& text) {
  const std::string url = lower_case(text);
  if (url == "*" || url == "none")
    return invalid_origin(text, "cannot be part of a list; use it alone, or remove it");
  if (url == "null" || url.starts_with("file:")) {
    return invalid_origin(text,
                          "cannot be allowed, because any site can send the origin of a local file; serve "
                          "the page over HTTP and list its origin, for example http://localhost:8080");
  }
  if (url.find('*') != std::string::npos)
    return invalid_origin(
        text, "contains a wildcard; list each origin, for example https://a.example,https://b.example");
  const std::size_t scheme_end = url.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-.");
  if (scheme_end == 0 || scheme_end == std::string::npos || url.compare(scheme_end, 3, "://") != 0)
    return invalid_origin(text, "has no scheme; start the origin with https:// or http://");
  const std::string scheme = url.substr(0, scheme_end);
  if (scheme == "ws" || scheme == "wss")
    return invalid_origin(
        text,
        "is not the origin of a page; list the page that opens the WebSocket, with https:// or http://");

  const std::string rest = url.substr(scheme_end + 3);
  const std::string site = rest.substr(0, rest.find_first_of("/?#"));
  const std::size_t colon = site.ends_with(']') ? std::string::npos : site.rfind(':');
  const auto host = normal_origin_host(site.substr(0, colon));
  if (!host) {
    return invalid_origin(text,
                          "has an invalid host; use SCHEME://HOST or SCHEME://HOST:PORT, with commas between "
                          "origins, an IPv6 address in brackets, and an international name in its xn-- form");
  }
  const auto port = colon == std::string::npos ? "" : normal_origin_port(scheme, site.substr(colon + 1));
  if (!port)
    return invalid_origin(
        text, "has an invalid port; use a number between 1 and 65535, and commas between origins");
  std::string origin = scheme + "://" + *host + *port;
  if (rest != site && rest != site + "/")
    return invalid_origin(text,
                          "has a path, but an origin covers all pages of a site; use " + abbreviated(origin));
  return origin;
}

template <auto Field>
Result<void> apply_cors(const std::string& text, Options& options) {
  std::vector<std::string> origins = split_list(text);
  std::erase(origins, "");
  if (origins.size() == 1 && equals_ignoring_case(origins.front(), "none")) origins.clear();
  if (origins.size() != 1 || origins.front() != "*") {
    for (std::string& origin : origins) {
      auto normal = normal_origin(origin);
      if (!normal) return fail(normal.error());
      origin = *std::move(normal);
    }
  }
  options.*Field = std::move(origins);
  return {};
}

}  // namespace

OptionValue cors_option() {
  return {"cors", "ORIGIN,...",
          "Origins whose web pages may call etcd's JSON gateway, for example https://app.example. * allows "
          "every origin, and none allows no foreign origin [every origin, but only local pages on loopback]",
          apply_cors<&Options::cors>};
}

OptionValue default_cors_option() {
  return {"default-cors", "ORIGIN,...",
          "Applies if --cors is not set. For packages that must not override the configuration file",
          apply_cors<&Options::default_cors>};
}

}  // namespace holdfast::server
