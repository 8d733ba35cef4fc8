#include "server/options/discovery_options.h"

#include <algorithm>
#include <asio/ip/address.hpp>
#include <cctype>
#include <charconv>
#include <string>
#include <utility>

#include "base/text.h"
#include "raft/types.h"
#include "server/start/identity.h"

namespace holdfast::server {
namespace {

std::unexpected<Error> invalid_discovery(std::string message) {
  return fail(Errc::kInvalidArgument, std::move(message));
}

bool is_plain_name(const std::string& text, std::size_t max_bytes) {
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) || c == '-' || c == '_' || c == '.'; };
  return !text.empty() && text.size() <= max_bytes && std::ranges::all_of(text, is_allowed);
}

Result<void> apply_discovery_endpoints(const std::string& text, Options& options) {
  auto endpoints = parse_endpoints(text);
  if (!endpoints) return fail(endpoints.error());
  options.discovery.endpoints = *std::move(endpoints);
  return {};
}

Result<void> apply_discovery_token(const std::string& text, Options& options) {
  constexpr std::size_t kMaxTokenBytes = 128;
  if (!is_plain_name(text, kMaxTokenBytes)) {
    return invalid_discovery("\"" + abbreviated(text) + "\" is not a valid token; use 1 to " +
                             std::to_string(kMaxTokenBytes) +
                             " letters, digits, '-', '_' and '.', for example a UUID");
  }
  options.discovery.token = text;
  return {};
}

Result<void> apply_discovery_size(const std::string& text, Options& options) {
  if (text == "all") return options.discovery.uses_all_records = true, Result<void>();
  std::size_t size = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), size);
  if (error != std::errc() || end != text.data() + text.size() || size == 0 || size > raft::kMaxVoters) {
    return invalid_discovery("\"" + abbreviated(text) + "\" must be between 1 and " +
                             std::to_string(raft::kMaxVoters) + "; most clusters have 3 or 5 members");
  }
  options.discovery.size = size;
  return {};
}

Result<void> apply_discovery_srv(const std::string& text, Options& options) {
  constexpr std::size_t kMaxDomainBytes = 200;
  if (!is_plain_name(text, kMaxDomainBytes) || text.starts_with('.') ||
      text.find("..") != std::string::npos) {
    return invalid_discovery("\"" + abbreviated(text) + "\" is not a valid domain; use at most " +
                             std::to_string(kMaxDomainBytes) +
                             " letters, digits, hyphens and dots, for example "
                             "holdfast.default.svc.cluster.local");
  }
  options.discovery.srv_domain = text;
  return {};
}

Result<void> apply_discovery_srv_service(const std::string& text, Options& options) {
  constexpr std::size_t kMaxServiceBytes = 62;
  if (!is_plain_name(text, kMaxServiceBytes)) {
    return invalid_discovery("\"" + abbreviated(text) + "\" is not a valid service name; use 1 to " +
                             std::to_string(kMaxServiceBytes) + " letters, digits and hyphens");
  }
  options.discovery.srv_service = text;
  return {};
}

Result<void> apply_discovery_dns_server(const std::string& text, Options& options) {
  auto server = parse_endpoint(text);
  asio::error_code error;
  if (server) asio::ip::make_address(server->host, error);
  if (!server || error || server->port == 0) {
    return invalid_discovery("\"" + abbreviated(text) +
                             "\" must be an IP address and a port, for example 10.0.0.2:53");
  }
  options.discovery.dns_server = *std::move(server);
  return {};
}

/// An option that stores a non-empty text in the field that `field` returns.
template <typename Field>
OptionValue discovery_text_option(std::string name, std::string placeholder, std::string help, Field field) {
  return {std::move(name), std::move(placeholder), std::move(help),
          [field](const std::string& text, Options& options) -> Result<void> {
            if (text.empty()) return invalid_discovery("the value is empty");
            field(options.discovery) = text;
            return {};
          }};
}

/// Rejects an option whose discovery method is not selected. Ignoring the option would silently bootstrap a
/// single-member cluster.
Result<void> check_discovery_method(const DiscoveryOptions& discovery) {
  const std::pair<std::string, bool> service_options[] = {
      {"--discovery-token", !discovery.token.empty()},
      {"--discovery-tls", discovery.tls},
      {"--discovery-ca", !discovery.tls_files.authorities.empty()},
      {"--discovery-cert", !discovery.tls_files.certificate.empty()},
      {"--discovery-key", !discovery.tls_files.key.empty()},
      {"--discovery-user", !discovery.user.empty()},
      {"--discovery-password-file", !discovery.password_file.empty()},
  };
  for (const auto& [name, is_set] : service_options) {
    if (is_set && discovery.endpoints.empty())
      return invalid_discovery(name + " requires --discovery-endpoints HOST:PORT,...");
  }
  const std::pair<std::string, bool> srv_options[] = {
      {"--discovery-dns-server", discovery.dns_server.has_value()},
      {"--discovery-srv-service", !discovery.srv_service.empty()},
      {"--discovery-size all", discovery.uses_all_records},
  };
  for (const auto& [name, is_set] : srv_options) {
    if (is_set && discovery.srv_domain.empty())
      return invalid_discovery(name + " requires --discovery-srv DOMAIN");
  }
  if (discovery.size != 0 && !discovery.is_enabled())
    return invalid_discovery("--discovery-size requires --discovery-endpoints or --discovery-srv");
  if (!discovery.endpoints.empty() && !discovery.srv_domain.empty())
    return invalid_discovery(
        "--discovery-endpoints cannot be combined with --discovery-srv; remove one of them");
  return {};
}

Result<void> check_discovery_service(const DiscoveryOptions& discovery) {
  if (discovery.token.empty()) {
    return invalid_discovery(
        "--discovery-endpoints requires --discovery-token TOKEN; use a new token for each cluster, for "
        "example a UUID");
  }
  if (discovery.tls_files.certificate.empty() != discovery.tls_files.key.empty())
    return invalid_discovery("--discovery-cert and --discovery-key must be set together");
  if (discovery.user.empty() != discovery.password_file.empty())
    return invalid_discovery("--discovery-user and --discovery-password-file must be set together");
  return {};
}

}  // namespace

std::vector<OptionValue> options_of_discovery() {
  return {
      {"discovery-endpoints", "HOST:PORT,...",
       "Client addresses of another Holdfast cluster, the discovery service. The first --discovery-size "
       "members that register there bootstrap the cluster. Used only on the first start",
       apply_discovery_endpoints},
      {"discovery-token", "TOKEN",
       "Identifies the new cluster at the discovery service. Use the same token on every member, and a new "
       "token for each cluster",
       apply_discovery_token},
      {"discovery-size", "NUMBER",
       "Number of initial members, or all for every member in the SRV records. Use the same value on every "
       "member",
       apply_discovery_size},
      {"discovery-srv", "DOMAIN",
       "Read the initial members from the DNS SRV records of _holdfast-peer._tcp.DOMAIN. Used only on the "
       "first start",
       apply_discovery_srv},
      {"discovery-srv-service", "NAME", "Read the SRV records of _NAME._tcp.DOMAIN instead [holdfast-peer]",
       apply_discovery_srv_service},
      {"discovery-dns-server", "IP:PORT",
       "DNS server to query for the SRV records [the servers in /etc/resolv.conf]",
       apply_discovery_dns_server},
      {"discovery-tls", "",
       "Connect to the discovery service with TLS. --discovery-ca and --discovery-cert also enable TLS",
       [](const std::string& text, Options& options) { return apply_switch(text, options.discovery.tls); }},
      discovery_text_option(
          "discovery-ca", "FILE", "CA certificates that verify the discovery service [the system's CAs]",
          [](DiscoveryOptions & all) -> auto& { return all.tls_files.authorities; }),
      discovery_text_option(
          "discovery-cert", "FILE", "Client certificate for the discovery service",
          [](DiscoveryOptions & all) -> auto& { return all.tls_files.certificate; }),
      discovery_text_option(
          "discovery-key", "FILE", "Private key for --discovery-cert",
          [](DiscoveryOptions & all) -> auto& { return all.tls_files.key; }),
      discovery_text_option(
          "discovery-user", "USER", "Log in to the discovery service as this user",
          [](DiscoveryOptions & all) -> auto& { return all.user; }),
      discovery_text_option(
          "discovery-password-file", "FILE", "File with the password of --discovery-user",
          [](DiscoveryOptions & all) -> auto& { return all.password_file; }),
  };
}

Result<void> check_discovery(const Options& options) {
  const DiscoveryOptions& discovery = options.discovery;
  if (auto valid = check_discovery_method(discovery); !valid) return valid;
  if (!discovery.is_enabled()) return {};
  const std::string method = discovery.endpoints.empty() ? "--discovery-srv" : "--discovery-endpoints";
  if (!options.cluster.empty()) {
    return invalid_discovery(method +
                             " cannot be combined with --cluster, because both supply the initial members; "
                             "remove one of them");
  }
  if (!options.join.empty()) {
    return invalid_discovery(
        method +
        " cannot be combined with --join; remove the discovery options to join a running "
        "cluster, or remove --join to bootstrap a new one");
  }
  if (discovery.size == 0 && !discovery.uses_all_records)
    return invalid_discovery(method + " requires --discovery-size NUMBER, the number of initial members");
  if (discovery.endpoints.empty()) return {};
  if (auto valid = check_discovery_service(discovery); !valid) return valid;
  const auto address = advertised_peer_address(options);
  if (!address) return fail(address.error());
  if (address->port == 0)
    return invalid_discovery("--peer-listen has port 0, which cannot be registered; use a fixed port");
  return {};
}

}  // namespace holdfast::server
