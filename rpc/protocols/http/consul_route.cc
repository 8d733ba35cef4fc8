#include <algorithm>
#include <array>
#include <string_view>

#include "rpc/protocols/http/handlers.h"

/// Separates Consul's paths from Holdfast's own, which are also under /v1/.
namespace holdfast::rpc::http {

namespace {

constexpr std::string_view kConsulRoot = "/v1/";

/// The first segments of Consul's paths, including those that are not supported.
constexpr auto kConsulSections = std::to_array<std::string_view>({"acl",
                                                                  "agent",
                                                                  "catalog",
                                                                  "config",
                                                                  "connect",
                                                                  "coordinate",
                                                                  "discovery-chain",
                                                                  "event",
                                                                  "exported-services",
                                                                  "health",
                                                                  "internal",
                                                                  "kv",
                                                                  "namespace",
                                                                  "namespaces",
                                                                  "operator",
                                                                  "partition",
                                                                  "partitions",
                                                                  "peering",
                                                                  "peerings",
                                                                  "query",
                                                                  "session",
                                                                  "snapshot",
                                                                  "status",
                                                                  "txn"});

}  // namespace

bool is_consul_path(std::string_view path) {
  const std::string_view rest = path.substr(kConsulRoot.size());
  const std::string_view section = rest.substr(0, rest.find_first_of("/%"));
  // Holdfast's own API has this section too. Consul's kinds of config entries are "mesh" or have a hyphen.
  if (rest.starts_with("config/"))
    return rest.starts_with("config/mesh") || rest.find('-') != std::string_view::npos;
  return std::ranges::find(kConsulSections, section) != kConsulSections.end() && !is_native_method(path);
}

kj::Promise<void> serve_consul(Client& client, const HttpRequest& request, Response& response) {
  if (client.access.consul) return client.access.consul->serve(client, request, response);
  return send_rejection(response, ErrorFormat::kPlain, 404, "this port does not serve Consul's API");
}

}  // namespace holdfast::rpc::http
