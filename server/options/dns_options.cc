#include "server/options/dns_options.h"

#include <charconv>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "base/text.h"
#include "rpc/protocols/dns/rate_limit.h"
#include "rpc/protocols/dns/zone.h"

namespace holdfast::server {
namespace {

std::unexpected<Error> invalid_dns_value(const std::string& text, const std::string& problem) {
  return fail(Errc::kInvalidArgument, "\"" + abbreviated(text) + "\" " + problem);
}

std::optional<std::size_t> parse_whole_number(const std::string& text) {
  std::size_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

Result<void> apply_dns_limit(const std::string& text, std::size_t max, std::size_t& out) {
  const auto number = parse_whole_number(text);
  if (!number || *number > max)
    return invalid_dns_value(text, "must be between 1 and " + std::to_string(max) + ", or 0 for no limit");
  out = *number;
  return {};
}

Result<milliseconds> parse_duration_or_zero(const std::string& text) {
  if (text == "0") return milliseconds(0);
  return server::parse_duration(text);
}

Result<void> apply_dns_listen(const std::string& text, Options& options) {
  auto endpoints = parse_endpoints(text);
  if (!endpoints) return fail(endpoints.error());
  options.dns.listen = *std::move(endpoints);
  return {};
}

Result<void> apply_dns_domain(const std::string& text, Options& options) {
  constexpr std::size_t kLongest = rpc::dns::Zone::kMaxDomainBytes;
  if (text.size() > kLongest || !rpc::dns::parse_host_name(text)) {
    return invalid_dns_value(text, "is not a valid domain; use at most " + std::to_string(kLongest) +
                                       " letters, digits, hyphens and dots, with at most 63 per label, "
                                       "for example consul or sd.example.com");
  }
  options.dns.domain = text;
  return {};
}

Result<void> apply_dns_udp_size(const std::string& text, Options& options) {
  constexpr std::size_t kMaxUdpPayloadBytes = 65'507;
  const std::size_t bytes = parse_size(text).value_or(0);
  if (bytes < rpc::dns::kPlainDatagramBytes || bytes > kMaxUdpPayloadBytes) {
    return invalid_dns_value(text, "must be between " + std::to_string(rpc::dns::kPlainDatagramBytes) +
                                       " and " + std::to_string(kMaxUdpPayloadBytes) +
                                       " bytes, for example 8192");
  }
  options.dns.udp_bytes = bytes;
  return {};
}

Result<void> apply_dns_ttl(const std::string& text, Options& options) {
  const auto ttl = parse_duration_or_zero(text);
  if (!ttl) return fail(ttl.error());
  const auto whole_seconds = std::chrono::floor<std::chrono::seconds>(*ttl);
  if (whole_seconds != *ttl || *ttl > std::chrono::days(1))
    return invalid_dns_value(text, "must be a whole number of seconds and at most 1d, for example 5s");
  options.dns.ttl = whole_seconds;
  return {};
}

Result<void> apply_dns_max_stale(const std::string& text, Options& options) {
  const auto age = parse_duration_or_zero(text);
  if (!age) return fail(age.error());
  if (*age != milliseconds(0) && (*age < std::chrono::seconds(1) || *age > std::chrono::days(365)))
    return invalid_dns_value(text, "must be between 1s and 365d, or 0 for no limit");
  options.dns.max_stale = *age;
  return {};
}

}  // namespace

std::vector<OptionValue> options_of_dns() {
  constexpr std::size_t kMaxAddressLimit = 4096;  // more A records than fit in a message
  return {
      {"dns-listen", "HOST:PORT,...",
       "Addresses to serve DNS on, over UDP and TCP, for example 127.0.0.1:8600. DNS is not encrypted and "
       "does not authenticate clients [none]",
       apply_dns_listen},
      {"dns-domain", "DOMAIN",
       "Domain of service names, which have the form SERVICE.service.DOMAIN [holdfast]", apply_dns_domain},
      {"dns-user", "USER",
       "When authentication is enabled, DNS returns the services that this user may read. Without this "
       "option, it then refuses queries",
       [](const std::string& text, Options& options) { return options.dns.user = text, Result<void>(); }},
      {"dns-rate", "NUMBER",
       "Maximum UDP queries per second from one address. Further queries must be retried over TCP. 0 "
       "disables the limit [1000]",
       [](const std::string& text, Options& options) {
         return apply_dns_limit(text, rpc::dns::RateLimit::kMaxRate, options.dns.rate);
       }},
      {"dns-udp-size", "BYTES",
       "Maximum size of a UDP response to a client that accepts large responses (EDNS). Use 8192 for "
       "HAProxy, which does not retry over TCP [1232]",
       apply_dns_udp_size},
      {"dns-max-addresses", "NUMBER",
       "Return a random subset of at most this many A or AAAA records, without the truncation flag. Use 8 "
       "for musl, which does not retry over TCP. 0 returns all records [0]",
       [](const std::string& text, Options& options) {
         return apply_dns_limit(text, kMaxAddressLimit, options.dns.max_addresses);
       }},
      {"dns-ttl", "DURATION", "How long resolvers may cache DNS records [0s]", apply_dns_ttl},
      {"dns-max-stale", "DURATION",
       "Return SERVFAIL when this member has not confirmed for this long that its data is current. 0 "
       "disables the limit [0]",
       apply_dns_max_stale},
      {"dns-no-host-lookup", "",
       "Do not look up the host names of instances with the system resolver. DNS then returns only a CNAME "
       "record for them",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.dns.no_host_lookup);
       }},
  };
}

}  // namespace holdfast::server
