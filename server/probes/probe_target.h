#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "registry/catalog/records.h"
#include "rpc/probes/probe_outcome.h"
#include "server/probes/curl_client.h"

/// The protocols of checks: which request a check sends, and what the response means.
namespace holdfast::server {

/// The first URL of a check, or the URL of a redirect. TCP and gRPC targets also have the form of a URL.
struct ProbeTarget {
  std::string url;
  std::string host;  ///< in lower case, without brackets
  std::uint16_t port = 0;
  bool uses_tls = false;
  std::string description;  ///< for the output; without the user, the password and the query
};

/// Returns: nothing if the target is invalid, or is not http or https.
std::optional<ProbeTarget> parse_target(const catalog::Check& check);
std::optional<ProbeTarget> redirect_target(const ProbeTarget& from, const std::string& location);
bool is_redirect(const catalog::Check& check, const CurlClient::Response& response);

/// The request without its address and timeouts. The check's headers and TLS server name apply only to the
/// host of `first`, and the headers are not sent after a redirect from https to http.
CurlClient::Request probe_request(const catalog::Check& check, const ProbeTarget& first,
                                  const ProbeTarget& target);

/// The output is the result alone, such as "200 OK". Requires: the response has no failure.
rpc::ProbeOutcome evaluate_response(const catalog::Check& check, const CurlClient::Response& response);

/// Replaces everything but printable ASCII, and shortens the text to `max_bytes`.
std::string printable(std::string_view text, std::size_t max_bytes);

}  // namespace holdfast::server
