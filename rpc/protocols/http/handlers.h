#pragma once

#include <kj/compat/http.h>

#include <string>
#include <string_view>

#include "rpc/protocols/http/client.h"
#include "rpc/protocols/http/errors.h"
#include "rpc/protocols/http/login.h"

namespace holdfast::rpc::http {

/// JSON may need three bytes where a message has one, for example in text from Python's json module.
inline std::size_t max_body_bytes(const Client& client) { return 3 * client.context.limits.frame_bytes(); }

/// The values of all X-Forwarded-For headers, separated by commas.
std::string forwarded_for(const kj::HttpHeaders& headers);

/// Responds to a request that has passed the checks of its route. The arguments outlive the promise. Handlers
/// keep no state between requests.
using Handler = kj::Promise<void>(Client& client, const HttpRequest& request, Response& response);

/// The implementation of Consul's API. The server supplies it, because rpc/protocols/consul depends on this
/// module.
struct ConsulApi {
  Handler& serve;
};

// v1/native_api.cc
Handler serve_native_method, serve_native_document, reject_native_method;
bool is_native_method(std::string_view path);
bool is_native_document(std::string_view path);

// gateway/etcd_gateway.cc
Handler serve_etcd_method, reject_etcd_method;

// consul_route.cc
Handler serve_consul;
bool is_consul_path(std::string_view path);

// console.cc
Handler serve_console;
bool is_console_path(std::string_view path);

// health_pages.cc, metrics/metrics_page.cc, prometheus_targets.cc
Handler serve_health, serve_livez, serve_readyz, serve_version, serve_metrics, serve_traffic, serve_targets;

}  // namespace holdfast::rpc::http
