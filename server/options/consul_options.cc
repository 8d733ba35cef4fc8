#include "server/options/consul_options.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/ip_network.h"
#include "base/text.h"

namespace holdfast::server {
namespace {

/// An empty text is an empty list, so that the command line can override the file.
Result<void> apply_networks(const std::string& text, std::vector<IpNetwork>& out) {
  if (text.empty()) return {};
  auto networks = parse_networks(text);
  if (!networks) return fail(networks.error());
  out = *std::move(networks);
  return {};
}

Result<void> apply_check_networks(const std::string& text, Options& options) {
  CheckNetworks& allowed = options.consul.check_networks;
  allowed.is_off = text == "off";
  return allowed.is_off ? Result<void>() : apply_networks(text, allowed.networks);
}

Result<void> apply_unreachable_after(const std::string& text, Options& options) {
  const auto duration = text == "never" ? milliseconds(0) : holdfast::parse_duration(text);
  if (!duration ||
      (text != "never" && (*duration < std::chrono::seconds(1) || *duration > std::chrono::days(1)))) {
    return fail(Errc::kInvalidArgument,
                "\"" + abbreviated(text) + "\" must be a duration between 1s and 1d, or never");
  }
  options.consul.unreachable_after = *duration;
  return {};
}

}  // namespace

std::vector<OptionValue> options_of_consul() {
  return {
      {"consul-user", "USER",
       "When authentication is enabled, requests to Consul's API without a token have this user's "
       "permissions. Without this option, they have none",
       [](const std::string& text, Options& options) { return options.consul.user = text, Result<void>(); }},
      {"trusted-proxies", "CIDR,...",
       "Networks of reverse proxies. For a request to Consul's API from these networks, the client's address "
       "is taken from X-Forwarded-For [none]",
       [](const std::string& text, Options& options) {
         return apply_networks(text, options.consul.trusted_proxies);
       }},
      {"check-networks", "CIDR,...",
       "Networks that HTTP, TCP and gRPC checks may call in addition to the address that registered the "
       "check. "
       "off forbids all calls. Use the same value on every member [none]",
       apply_check_networks},
      {"unreachable-after", "DURATION",
       "Stop listing an instance that has not responded to its check for this long, if another instance of "
       "its service passes. never keeps it listed. Use the same value on every member [1m]",
       apply_unreachable_after},
  };
}

}  // namespace holdfast::server
