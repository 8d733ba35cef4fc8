#include "server/probes/probe_target.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>

#include "base/endpoint.h"
#include "base/letter_case.h"
#include "base/text.h"

namespace holdfast::server {

namespace {

using CheckKind = catalog::Check::Kind;

constexpr std::size_t kMaxHostBytes = 254;
constexpr std::size_t kMaxShownUrlBytes = 256;
constexpr std::size_t kMaxReasonBytes = 64;
constexpr std::size_t kGrpcPrefixBytes = 5;  // a compression flag and a 32-bit length

/// Uses curl's parser, so that the host that is checked is the host that curl sees.
class ParsedUrl {
 public:
  /// Setting CURLUPART_URL again resolves a relative reference.
  bool set(CURLUPart part, const std::string& text) {
    return url_ && text.find('\0') == std::string::npos &&
           curl_url_set(url_.get(), part, text.c_str(), 0) == CURLUE_OK;
  }

  /// Empty if the URL has no such part.
  std::string get(CURLUPart part, unsigned flags = 0) const {
    char* text = nullptr;
    if (!url_ || curl_url_get(url_.get(), part, &text, flags) != CURLUE_OK) return {};
    const std::unique_ptr<char, decltype(&curl_free)> owned(text, curl_free);
    return text;
  }

  /// "host" or "host:port", as in the URL.
  std::string authority() const {
    const std::string port = get(CURLUPART_PORT);
    return get(CURLUPART_HOST) + (port.empty() ? "" : ":" + port);
  }

 private:
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> url_{curl_url(), curl_url_cleanup};
};

std::optional<ProbeTarget> to_target(const ParsedUrl& url) {
  const std::string scheme = url.get(CURLUPART_SCHEME);
  const std::string port = url.get(CURLUPART_PORT, CURLU_DEFAULT_PORT);
  ProbeTarget target;
  std::from_chars(port.data(), port.data() + port.size(), target.port);
  target.host = lower_case(url.get(CURLUPART_HOST));
  if (target.host.starts_with('[')) target.host = target.host.substr(1, target.host.size() - 2);
  if (scheme != "http" && scheme != "https") return std::nullopt;
  if (target.port == 0 || target.host.empty() || target.host.size() > kMaxHostBytes) return std::nullopt;
  target.url = url.get(CURLUPART_URL);
  target.uses_tls = scheme == "https";
  target.description =
      printable(scheme + "://" + url.authority() + url.get(CURLUPART_PATH), kMaxShownUrlBytes);
  return target;
}

/// The message grpc.health.v1.HealthCheckRequest, with gRPC's prefix.
std::string grpc_health_request(const std::string& target) {
  const std::size_t slash = target.find('/');
  const std::string service = slash == std::string::npos ? "" : target.substr(slash + 1);
  std::string message;
  if (!service.empty()) {
    message += '\x0a';
    std::size_t length = service.size();
    for (; length >= 0x80; length >>= 7) message += static_cast<char>(0x80 | (length & 0x7f));
    message += static_cast<char>(length) + service;
  }
  std::string prefix(1, '\0');
  for (const int shift : {24, 16, 8, 0}) prefix += static_cast<char>(message.size() >> shift);
  return prefix + message;
}

rpc::ProbeOutcome evaluate_grpc(const CurlClient::Response& response) {
  constexpr std::array<const char*, 4> kStatusNames = {"UNKNOWN", "SERVING", "NOT_SERVING",
                                                       "SERVICE_UNKNOWN"};
  constexpr std::size_t kServing = 1;
  const auto critical = [](std::string output) {
    return rpc::ProbeOutcome{catalog::Health::kCritical, std::move(output)};
  };
  if (response.status != 200) return critical("HTTP status " + std::to_string(response.status));
  if (response.grpc_status != "0" && !response.grpc_status.empty())
    return critical("gRPC status " + printable(response.grpc_status, 2));
  const std::string& body = response.body;
  if (body.size() < kGrpcPrefixBytes || body[0] != '\0')
    return critical("the response is not a gRPC message");
  // The status is field 1, a varint, and is omitted if it is zero.
  const bool has_status = body.size() >= kGrpcPrefixBytes + 2 && body[kGrpcPrefixBytes] == '\x08';
  const std::size_t status = has_status ? static_cast<unsigned char>(body[kGrpcPrefixBytes + 1]) : 0;
  if (status == kServing) return {catalog::Health::kPassing, kStatusNames[kServing]};
  return critical(kStatusNames[status < kStatusNames.size() ? status : 0]);
}

/// curl omits a header of the form "Name:", and sends "Name;" as a header with an empty value.
void add_headers(const std::vector<std::string>& headers, std::vector<std::string>& out) {
  for (const std::string& header : headers) {
    const std::size_t colon = header.find(':');
    if (colon == std::string::npos || header.find_first_of("\r\n") != std::string::npos) continue;
    const bool is_empty = trimmed(std::string_view(header).substr(colon + 1)).empty();
    out.push_back(is_empty ? header.substr(0, colon) + ";" : header);
  }
}

/// curl takes the name for TLS from the URL, so the original host moves to the Host header.
void set_server_name(const std::string& name, CurlClient::Request& request) {
  ParsedUrl url;
  if (!url.set(CURLUPART_URL, request.url)) return;
  const std::string authority = url.authority();
  if (!url.set(CURLUPART_HOST, name)) return;
  request.url = url.get(CURLUPART_URL);
  const auto is_host = [](const std::string& header) { return lower_case(header).starts_with("host:"); };
  if (std::none_of(request.headers.begin(), request.headers.end(), is_host))
    request.headers.push_back("Host: " + authority);
}

}  // namespace

std::optional<ProbeTarget> parse_target(const catalog::Check& check) {
  const std::string& text = check.probe.target;
  ParsedUrl url;
  if (check.kind == CheckKind::kHttp) return url.set(CURLUPART_URL, text) ? to_target(url) : std::nullopt;

  const bool is_grpc = check.kind == CheckKind::kGrpc;
  std::string address = is_grpc ? text.substr(0, text.find('/')) : text;
  if (address.starts_with(':')) address.insert(0, "localhost");
  if (!parse_endpoint(address) || address.find_first_of("/?#@") != std::string::npos) return std::nullopt;
  const std::string scheme = is_grpc && check.probe.uses_tls ? "https://" : "http://";
  if (!url.set(CURLUPART_URL, scheme + address + (is_grpc ? "/grpc.health.v1.Health/Check" : "/")))
    return std::nullopt;
  auto target = to_target(url);
  if (target) target->description = printable(text, kMaxShownUrlBytes);
  return target;
}

std::optional<ProbeTarget> redirect_target(const ProbeTarget& from, const std::string& location) {
  ParsedUrl url;
  if (!url.set(CURLUPART_URL, from.url) || !url.set(CURLUPART_URL, location)) return std::nullopt;
  return to_target(url);
}

bool is_redirect(const catalog::Check& check, const CurlClient::Response& response) {
  const long status = response.status;
  return check.kind == CheckKind::kHttp && !check.probe.ignores_redirects && !response.location.empty() &&
         (status == 301 || status == 302 || status == 303 || status == 307 || status == 308);
}

CurlClient::Request probe_request(const catalog::Check& check, const ProbeTarget& first,
                                  const ProbeTarget& target) {
  using Method = CurlClient::Method;
  CurlClient::Request request;
  request.url = target.url;
  request.port = target.port;
  request.skips_verify = check.probe.skips_verify;
  const bool is_first_host = target.host == first.host;
  if (check.kind == CheckKind::kTcp) {
    request.method = Method::kConnectOnly;
  } else if (check.kind == CheckKind::kGrpc) {
    request.method = Method::kGrpc;
    request.headers = {"Content-Type: application/grpc", "TE: trailers"};
    request.body = grpc_health_request(check.probe.target);
  } else {
    request.method = check.probe.uses_head ? Method::kHead : Method::kGet;
    if (is_first_host && (target.uses_tls || !first.uses_tls))
      add_headers(check.probe.headers, request.headers);
  }
  if (is_first_host && target.uses_tls && !check.probe.server_name.empty())
    set_server_name(check.probe.server_name, request);
  return request;
}

rpc::ProbeOutcome evaluate_response(const catalog::Check& check, const CurlClient::Response& response) {
  using catalog::Health;
  if (check.kind == CheckKind::kTcp) return {Health::kPassing, "Success"};
  if (check.kind == CheckKind::kGrpc) return evaluate_grpc(response);
  const Health status = response.status / 100 == 2 ? Health::kPassing
                        : response.status == 429   ? Health::kWarning
                                                   : Health::kCritical;
  const std::string reason = printable(response.reason, kMaxReasonBytes);
  return {status, std::to_string(response.status) + (reason.empty() ? "" : " " + reason)};
}

std::string printable(std::string_view text, std::size_t max_bytes) {
  std::string shown(text.substr(0, max_bytes));
  std::replace_if(
      shown.begin(), shown.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return shown;
}

}  // namespace holdfast::server
