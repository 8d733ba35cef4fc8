#include "rpc/protocols/http/origin.h"

#include <algorithm>
#include <cctype>

#include "base/ip_network.h"
#include "base/letter_case.h"
#include "base/text.h"

namespace holdfast::rpc::http {
namespace {

/// "n1.example" of "n1.example:2379".
std::string_view without_port(std::string_view host) {
  const std::size_t colon = host.rfind(':');
  const bool has_port = colon != std::string_view::npos && host.find(']', colon) == std::string_view::npos;
  return has_port ? host.substr(0, colon) : host;
}

/// No name server has a say in it.
bool is_address(std::string_view host) {
  const auto is_of_v4 = [](unsigned char c) { return std::isdigit(c) != 0 || c == '.'; };
  return host.starts_with('[') || std::all_of(host.begin(), host.end(), is_of_v4);
}

bool is_loopback_name(std::string_view host) {
  const auto address = IpAddress::parse(host);
  // Browsers send a request for 0.0.0.0 to the local host too.
  if (address) return address->is_loopback() || host == "0.0.0.0" || host == "[::]";
  const std::string name = lower_case(host.ends_with('.') ? host.substr(0, host.size() - 1) : host);
  return name == "localhost" || name.ends_with(".localhost");
}

bool is_listed(std::string_view name, std::span<const std::string> names) {
  return std::ranges::any_of(names,
                             [name](std::string_view listed) { return equals_ignoring_case(name, listed); });
}

/// "n1.example:2379" of "https://n1.example:2379". Empty for other schemes and for "null".
std::string_view host_of_origin(std::string_view origin) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (equals_ignoring_case(origin.substr(0, scheme.size()), scheme)) return origin.substr(scheme.size());
  }
  return {};
}

/// A proxy may replace Host with the member's address, so a page at a listed name is accepted unless the
/// request shows that it is cross-origin. A page cannot forge Origin or Sec-Fetch-Site.
bool is_behind_proxy(std::string_view name, const PageHeaders& page, const Access& access) {
  if (!is_listed(name, access.proxy_names)) return false;
  if (page.fetch_site) return *page.fetch_site == "same-origin";
  const std::string_view target = without_port(page.host);
  const bool is_other_port = target != page.host && equals_ignoring_case(target, name);
  return !is_other_port;
}

}  // namespace

std::string refusal_of_page(OriginPolicy policy, const PageHeaders& page, const Access& access) {
  if (!page.origin || policy == OriginPolicy::kAny) return "";
  const bool follows_cors = policy == OriginPolicy::kCors && !access.is_certified;
  const std::string_view site = host_of_origin(*page.origin);
  const std::string_view name = without_port(site);
  // A published port or a tunnel hides the loopback address, but not the Host header.
  const bool needs_local_page =
      !access.is_cors_set && (access.is_on_loopback || is_loopback_name(without_port(page.host)));
  const bool is_local_page = is_loopback_name(name) || is_listed(name, access.proxy_names);
  if (follows_cors && allowed_origin(page.origin, access) != nullptr && (is_local_page || !needs_local_page))
    return "";
  if (site.empty() || !equals_ignoring_case(site, page.host)) {
    if (is_behind_proxy(name, page, access)) return "";
    if (follows_cors) {
      return "cross-origin requests from this origin are not allowed; add the origin to --cors, or if a "
             "reverse proxy serves both the page and this API, add the proxy's host name to --allow-host";
    }
    return "cross-origin requests from browsers are not allowed; if a reverse proxy serves both the page and "
           "this API, add the proxy's host name to --allow-host";
  }
  return refusal_of_host(site, access);
}

std::string refusal_of_host(std::string_view host, const Access& access) {
  const std::string_view name = without_port(host);
  // DNS rebinding: a site can point its own name at the loopback address.
  if (!access.is_on_loopback || is_address(name) || equals_ignoring_case(name, "localhost") ||
      is_listed(name, access.host_names) || is_listed(name, access.proxy_names)) {
    return "";
  }
  return "on a loopback address, requests must use the host name localhost, not " + std::string(name) +
         "; to allow that name, start the member with --allow-host " + std::string(name);
}

const char* allowed_origin(std::optional<std::string_view> origin, const Access& access) {
  if (!access.cors_origins) return "*";
  for (const std::string& listed : *access.cors_origins) {
    if (origin == listed) return listed.c_str();
  }
  return nullptr;
}

}  // namespace holdfast::rpc::http
