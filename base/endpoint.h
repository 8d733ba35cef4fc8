#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace holdfast {

/// Where something listens: a host name or address and a TCP port.
struct Endpoint {
  std::string host;
  std::uint16_t port = 0;

  /// "host:port"; an IPv6 address in brackets.
  std::string to_string() const;
  /// It stands for every address of its machine, in whatever spelling: one can listen there, but nobody can
  /// be reached there.
  bool is_wildcard() const;
  friend auto operator<=>(const Endpoint&, const Endpoint&) = default;
};

/// Reads "host:port", "1.2.3.4:port" or "[v6]:port".
/// Errors: kInvalidArgument naming the text and what is wrong with it.
Result<Endpoint> parse_endpoint(std::string_view text);

/// An endpoint as people paste it: " https://n1.example:2379/". A URL without a port gets the default port of
/// its scheme.
struct PastedEndpoint {
  explicit PastedEndpoint(std::string_view text);

  std::string address;  ///< without blanks, "http://" or "https://", and a last slash: for parse_endpoint()
  bool is_https = false;
};

/// Reads one that was pasted, where options alone decide on TLS. Errors: as parse_endpoint, or "https://".
Result<Endpoint> parse_pasted_endpoint(std::string_view text);
/// Reads a comma-separated list of these. Errors: the same, or an empty list.
Result<std::vector<Endpoint>> parse_endpoints(std::string_view text);

}  // namespace holdfast
