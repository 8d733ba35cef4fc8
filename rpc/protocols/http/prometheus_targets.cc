#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/json_string.h"
#include "base/text.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/large_response.h"
#include "rpc/protocols/http/login.h"
#include "rpc/protocols/http/transport/response.h"
#include "rpc/protocols/http/transport/url.h"

/// /prometheus/sd: the instances as targets for Prometheus's http_sd_configs.
/// docs/guides/dns-and-prometheus.md
namespace holdfast::rpc::http {
namespace {

constexpr milliseconds kTargetsTime{3000};
// Bounds a slice if few instances match.
constexpr std::size_t kInstancesExaminedPerTurn = 2048;
constexpr std::string_view kMetricsPort = "metrics";

struct TargetQuery {
  ListInstances list = {};
  registry::Filter filter = {};
  std::string port = {};  ///< a name; empty: kMetricsPort, or else the instance's own
};

/// A parameter that is misspelt or empty would select everything.
Result<TargetQuery> read_target_query(std::string_view text) {
  TargetQuery query;
  for (auto& [name, value, is_malformed] : parse_query(text)) {
    if (value.empty() || is_malformed) {
      return fail(
          Errc::kInvalidArgument,
          "a parameter has no value, or a % without two hexadecimal digits; use the form ?service=web");
    }
    if (name == "service") {
      query.list.services.push_back(std::move(value));
    } else if (name == "tag") {
      query.filter.tags.push_back(std::move(value));
    } else if (name == "zone" && query.filter.zone.empty()) {
      query.filter.zone = std::move(value);
    } else if (name == "port" && query.port.empty()) {
      query.port = std::move(value);
    } else {
      return fail(Errc::kInvalidArgument,
                  "unknown or repeated parameter; service and tag may be repeated, and zone and port may "
                  "each be given once");
    }
  }
  return query;
}

/// Zero: it has none, and is no target.
std::uint16_t port_to_scrape(const registry::Instance& instance, const std::string& name) {
  const auto named = instance.ports.find(name.empty() ? std::string(kMetricsPort) : name);
  if (named != instance.ports.end()) return named->second;
  return name.empty() ? instance.port : 0;
}

std::map<std::string, std::string> labels_of(const std::string& service, const registry::Instance& instance) {
  constexpr std::array<const char*, 3> kHealthNames = {"passing", "warning", "critical"};
  std::map<std::string, std::string> labels;
  // Of two names that become the same label the first counts.
  const auto add = [&labels](std::string name, std::string value) {
    std::replace_if(
        name.begin(), name.end(), [](unsigned char each) { return std::isalnum(each) == 0; }, '_');
    labels.emplace("__meta_holdfast_" + name, std::move(value));
  };
  add("service", service);
  add("id", instance.id);
  add("address", instance.address);
  add("port", std::to_string(instance.port));
  add("zone", instance.zone);
  add("version", instance.version);
  add("weight", std::to_string(instance.weight));
  add("health", kHealthNames.at(static_cast<std::size_t>(instance.health)));
  add("maintenance", instance.maintenance ? "true" : "false");
  add("tags", "," + joined(instance.tags, ",") + ",");
  for (const auto& [key, value] : instance.metadata) add("metadata_" + key, value);
  for (const auto& [name, port] : instance.ports) add("port_" + name, std::to_string(port));
  return labels;
}

void write_target(const std::string& service, const registry::Instance& instance, std::uint16_t port,
                  std::string& out) {
  out += R"({"targets":[)";
  write_json_string(Endpoint{instance.address, port}.to_string(), out);
  out += R"(],"labels":{)";
  for (const auto& [name, value] : labels_of(service, instance)) {
    out += '"' + name + "\":";
    write_json_string(value, out);
    out += ',';
  }
  out.back() = '}';
  out += '}';
}

SliceGenerator generate_targets(TargetQuery query, ListedInstances listed) {
  return [query = std::move(query), listed = std::move(listed), service = std::size_t{0},
          position = std::size_t{0}, has_target = false](std::string& out) mutable {
    const std::size_t slice_end = out.size() + kOutputSliceBytes;
    std::size_t examined = 0;
    for (; service < listed.services.size(); ++service, position = 0) {
      const auto& [name, instances] = listed.services[service];
      for (; position < instances->size(); ++position) {
        if (out.size() >= slice_end || ++examined > kInstancesExaminedPerTurn) return false;
        const registry::Instance& instance = *(*instances)[position];
        const std::uint16_t port = port_to_scrape(instance, query.port);
        if (port == 0 || !query.filter.matches(instance)) continue;
        out += std::exchange(has_target, true) ? ",\n" : "[";
        write_target(name, instance, port, out);
      }
    }
    out += has_target ? "]\n" : "[]\n";
    return true;
  };
}

}  // namespace

kj::Promise<void> serve_targets(Client& client, const HttpRequest& request, Response& response) {
  Result<TargetQuery> query = read_target_query(request.query);
  if (!query) return send_error(response, query.error());
  auto listed = token_of(client).then(
      [&client, list = query->list](Result<std::string> token) -> kj::Promise<Result<Answer>> {
        if (!token) return Result<Answer>(fail(std::move(token.error())));
        CallOptions options = client.options();
        options.timeout = kTargetsTime;
        options.caller = client.context.gate.with_token(options.caller, *token);
        return ask(client.context, list, options);
      });
  return listed.then([&client, &response, query = *std::move(query)](Result<Answer> answer) mutable {
    if (!answer) {
      // Prometheus keeps its current targets after any status other than 200.
      const unsigned status = status_of(answer.error().code);
      return send_error(response, answer.error(), status < 500 ? status : 503);
    }
    kj::HttpHeaders headers = content_headers("application/json");
    return send_large_response(
        client, response, kj::mv(headers),
        {.rest = generate_targets(std::move(query), std::get<ListedInstances>(*std::move(answer)))});
  });
}

}  // namespace holdfast::rpc::http
