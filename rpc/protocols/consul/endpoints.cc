#include "rpc/protocols/consul/endpoints.h"

#include <kj/encoding.h>

#include "base/text.h"
#include "rpc/protocols/consul/api.h"
#include "rpc/protocols/http/transport/request.h"
#include "rpc/protocols/http/transport/response.h"

namespace holdfast::rpc::consul {

namespace {

constexpr std::string_view kRoot = "/v1/";
constexpr kj::HttpMethod kGet = kj::HttpMethod::GET;
constexpr kj::HttpMethod kPut = kj::HttpMethod::PUT;

/// What follows a path that ends with a slash.
enum class Subject { kNone, kRequired, kOptional };

struct EndpointRow {
  kj::HttpMethod verb;
  std::string_view path;
  Handler& handler;
  Subject subject = path.ends_with('/') ? Subject::kRequired : Subject::kNone;
};

Sent get_datacenters(Exchange& exchange) { return exchange.send_json("[\"" + exchange.datacenter() + "\"]"); }

/// For features that clients poll although they may be unused. A blocking query waits until its time is over.
Sent get_nothing(Exchange& exchange) {
  return exchange.query({.kind = QueryCatalog::Kind::kNothing},
                        [&exchange](const CatalogView&) { return exchange.send_json("[]"); });
}

constexpr EndpointRow kEndpoints[] = {
    {kGet, "kv/", get_keys, Subject::kOptional},
    {kPut, "kv/", put_key, Subject::kOptional},
    {kj::HttpMethod::DELETE, "kv/", delete_keys, Subject::kOptional},
    {kPut, "txn", run_transaction},

    {kPut, "session/create", create_session},
    {kPut, "session/renew/", renew_session},
    {kPut, "session/destroy/", destroy_session},
    {kGet, "session/info/", get_session},
    {kGet, "session/node/", get_sessions},
    {kGet, "session/list", get_sessions},

    {kPut, "agent/service/register", register_service},
    {kPut, "agent/service/deregister/", deregister_service},
    {kPut, "agent/service/maintenance/", maintain_service},
    {kPut, "agent/maintenance", maintain_node},
    {kPut, "agent/check/register", register_check},
    {kPut, "agent/check/deregister/", deregister_check},
    {kPut, "agent/check/pass/", pass_check},
    {kPut, "agent/check/warn/", warn_check},
    {kPut, "agent/check/fail/", fail_check},
    {kPut, "agent/check/update/", update_check},
    {kGet, "agent/services", get_agent_services},
    {kGet, "agent/service/", get_agent_service},
    {kGet, "agent/checks", get_agent_checks},
    {kGet, "agent/self", get_agent},
    {kGet, "agent/members", get_members},

    {kPut, "catalog/register", register_in_catalog},
    {kPut, "catalog/deregister", deregister_from_catalog},
    {kGet, "catalog/services", get_service_names},
    {kGet, "catalog/service/", get_catalog_service},
    {kGet, "catalog/nodes", get_nodes},
    {kGet, "catalog/node/", get_node},
    {kGet, "catalog/datacenters", get_datacenters},

    {kGet, "health/service/", get_service_health},
    {kGet, "health/checks/", get_service_checks},
    {kGet, "health/node/", get_node_checks},
    {kGet, "health/state/", get_checks_by_state},

    {kGet, "status/leader", get_leader},
    {kGet, "status/peers", get_peers},
    {kGet, "operator/raft/configuration", get_raft_configuration},
    {kGet, "event/list", get_nothing},
    {kGet, "coordinate/nodes", get_nothing},
    {kGet, "coordinate/datacenters", get_nothing},
    {kGet, "query", get_nothing},
};

/// The longest path of the table that matches. Empty if none does.
std::string_view matching_path(std::string_view path) {
  std::string_view longest;
  for (const EndpointRow& row : kEndpoints) {
    const bool matches = row.subject == Subject::kNone ? path == row.path : path.starts_with(row.path);
    if (matches && row.path.size() > longest.size()) longest = row.path;
  }
  return longest;
}

Sent dispatch(Exchange& exchange, kj::HttpMethod verb, std::string path) {
  if (path == "kv") path += '/';
  const std::string_view matched = matching_path(path);
  std::vector<std::string> allowed;
  for (const EndpointRow& row : kEndpoints) {
    if (row.path != matched) continue;
    if (row.verb != verb) {
      allowed.emplace_back(kj::str(row.verb).cStr());
      continue;
    }
    exchange.set_subject(path.substr(matched.size()));
    if (row.subject == Subject::kRequired && exchange.subject().empty())
      return exchange.send_text(400, "Missing name or ID after /v1/" + path);
    return row.handler(exchange);
  }
  if (!allowed.empty()) {
    exchange.add_header("Allow", joined(allowed, ", "));
    return exchange.send_text(
        405, "method " + std::string(kj::str(verb).cStr()) + " not allowed; use " + joined(allowed, " or "));
  }
  if (path.starts_with("acl/")) return exchange.send_text(401, "ACL support disabled");
  return exchange.send_text(
      501, "Holdfast does not implement /v1/" + abbreviated(path) +
               " of Consul's API; it supports keys, sessions, services, checks, the catalog and health");
}

Sent check_and_dispatch(Exchange& exchange, const http::HttpRequest& request) {
  const std::string_view host = http::find_header(request.headers, "Host").value_or("");
  if (std::string refusal = http::refusal_of_host(host, exchange.client().access); !refusal.empty())
    return exchange.send_text(403, std::move(refusal));
  if (auto refused = exchange.refuse_datacenter(exchange.text("dc"))) return *std::move(refused);
  const std::string_view encoded = request.path.substr(kRoot.size());
  const auto path = kj::decodeBinaryUriComponent(kj::arrayPtr(encoded.data(), encoded.size()));
  if (path.hadErrors)
    return exchange.send_text(400, "the path has a % without two hexadecimal digits; write it as %25");
  return dispatch(exchange, request.verb, std::string(path.asChars().begin(), path.size()));
}

Sent serve_request(http::Client& client, const http::HttpRequest& request, http::Response& response) {
  auto exchange = kj::heap<Exchange>(client, request, response);
  auto served =
      http::read_body(request.body, exchange->body(), http::max_body_bytes(client))
          .then([&client, &request, &exchange = *exchange](bool is_complete) {
            if (is_complete) return check_and_dispatch(exchange, request);
            return exchange.send_text(413, http::body_too_large(http::max_body_bytes(client)).message);
          });
  return served.attach(kj::mv(exchange));
}

}  // namespace

const http::ConsulApi& api() {
  static constexpr http::ConsulApi kApi{serve_request};
  return kApi;
}

}  // namespace holdfast::rpc::consul
