#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

/// Decides which web pages may call this member. Only browsers send an `Origin` header.
namespace holdfast::rpc::http {

class Console;
struct ConsulApi;

/// The properties of a connection that decide which requests it may make.
struct Access {
  bool has_api = true;          ///< false: the port serves only health checks and metrics
  bool is_on_loopback = false;  ///< the connection arrived on a loopback address
  bool is_certified = false;    ///< the client presented a certificate
  // The names outlive the connection.
  std::span<const std::string> host_names = {};   ///< of this member, in addition to localhost
  std::span<const std::string> proxy_names = {};  ///< of --allow-host
  bool is_encrypted = false;
  const Console* console = nullptr;   ///< outlives the connection; null: the web console is disabled
  const ConsulApi* consul = nullptr;  ///< outlives the connection; null: Consul's API is not served
  /// The origins of --cors, in the form that browsers send. They outlive the connection. nullopt: any origin.
  std::optional<std::span<const std::string>> cors_origins = std::nullopt;
  bool is_cors_set = false;  ///< if false, only local pages may call a local member
};

enum class OriginPolicy {
  /// Only pages that this member serves, directly or through a proxy in Access::proxy_names.
  kSameOrigin,
  /// The pages of kSameOrigin and of Access::cors_origins. With a client certificate, which a browser
  /// presents
  /// for every page, only the pages of kSameOrigin.
  kCors,
  /// Any page. Only for requests that change nothing and whose responses have no CORS headers.
  kAny,
};

/// The headers that identify the page and the target of a request.
struct PageHeaders {
  std::optional<std::string_view> origin;           ///< "https://n1.example:2379"
  std::string_view host;                            ///< "n1.example:2379"
  std::optional<std::string_view> fetch_site = {};  ///< Sec-Fetch-Site, which browsers omit for plain HTTP
};

/// Returns: why the request is rejected, or an empty string if it is allowed.
std::string refusal_of_page(OriginPolicy policy, const PageHeaders& page, const Access& access);

/// The same for a request's Host header. A browser sends no Origin with a GET, so this is what protects reads
/// on a loopback address from DNS rebinding.
std::string refusal_of_host(std::string_view host, const Access& access);

/// Returns: the value of Access-Control-Allow-Origin for a response of etcd's gateway, or null if --cors does
/// not allow the origin. The value outlives the connection.
const char* allowed_origin(std::optional<std::string_view> origin, const Access& access);

}  // namespace holdfast::rpc::http
