#include "cli/render/template_data.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "base/endpoint.h"
#include "base/instance_address.h"
#include "base/instance_choice.h"
#include "base/limits.h"
#include "base/text.h"
#include "base/unicode.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

/// nginx rejects the weight 0 and HAProxy a weight above 256. Weight 0 gets traffic only if all weights are
/// 0.
std::uint64_t proxy_weight(std::uint64_t weight, std::uint64_t heaviest) {
  constexpr std::uint64_t kMost = 256;
  if (heaviest == 0) return 1;
  return heaviest <= kMost ? weight : (weight * kMost + heaviest - 1) / heaviest;
}

const char* health_of(const client::Instance& instance) {
  return instance.health == client::Health::kPassing   ? "passing"
         : instance.health == client::Health::kWarning ? "warning"
                                                       : "critical";
}

// Each item of `tags`, `meta` and `ports` starts with a name and its value, which find_field() relies on.
template <typename Tags>
Field tags_field(const Tags& tags) {
  std::vector<Scope> items;
  items.reserve(tags.size());
  for (const std::string& tag : tags) items.push_back({text_field("name", tag), text_field(".", tag)});
  return list_field("tags", std::move(items));
}

Scope scope_of(const client::Instance& instance, std::uint32_t heaviest) {
  std::vector<Scope> metadata;
  std::vector<Scope> ports;
  for (const auto& [name, value] : instance.metadata)
    metadata.push_back({text_field("name", name), setting_field("value", value)});
  for (const auto& [name, port] : instance.ports)
    ports.push_back({text_field("name", name), number_field("port", port)});
  const std::string endpoint = Endpoint{instance.address, instance.port}.to_string();
  return {text_field("id", instance.id),
          text_field("endpoint", endpoint),
          text_field("address", instance.address),
          text_field("host", endpoint.substr(0, endpoint.rfind(':'))),
          number_field("port", instance.port),
          number_field("weight", instance.weight),
          number_field("proxy_weight", proxy_weight(instance.weight, heaviest)),
          text_field("zone", instance.zone),
          text_field("version", instance.version),
          text_field("health", health_of(instance)),
          flag_field("maintenance", instance.maintenance),
          tags_field(instance.tags),
          list_field("meta", std::move(metadata)),
          list_field("ports", std::move(ports))};
}

/// Why a proxy would reject a file that contains the instance. Empty if the instance is usable.
std::string defect_of(const client::Instance& instance, const Source& source) {
  if (!is_valid_instance_address(instance.address))
    return "its address " + exact(abbreviated(instance.address)) + " is invalid";
  if (source.needs_endpoint && (instance.address.empty() || instance.port == 0))
    return "{{endpoint}} needs an address and a port";
  return "";
}

Field instances_field(const std::string& service, const ServiceAnswer& answer, const Source& source,
                      Warnings& warnings) {
  std::vector<const client::Instance*> selected;
  std::uint32_t heaviest = 0;
  for (const client::Instance& instance : source.health.empty() ? answer.routable : answer.listed) {
    const char* const state = instance.maintenance ? "maintenance" : health_of(instance);
    if (!is_wanted(source.filter, instance) || !(source.health.empty() || source.health.contains(state)))
      continue;
    if (const std::string defect = defect_of(instance, source); !defect.empty()) {
      warnings.insert("service " + printable(service) + ": skipping the instance " + exact(instance.id) +
                      ": " + defect);
      continue;
    }
    selected.push_back(&instance);
    heaviest = std::max(heaviest, instance.weight);
  }
  std::vector<Scope> items;
  items.reserve(selected.size());
  for (const client::Instance* instance : selected) items.push_back(scope_of(*instance, heaviest));
  return list_field("instances", std::move(items));
}

const ServiceAnswer& answer_for(const std::string& service, const Answers& answers) {
  static const ServiceAnswer none;
  const auto found = answers.services.find(service);
  return found == answers.services.end() ? none : found->second;
}

/// A service stays in the list while its instances are unhealthy, so that a proxy keeps its routes.
Field services_field(const Source& source, const Answers& answers, Warnings& warnings) {
  std::vector<Scope> items;
  for (const std::string& name : answers.service_names) {
    const ServiceAnswer& answer = answer_for(name, answers);
    std::set<std::string> tags;
    bool matches = false;
    for (const client::Instance& instance : answer.listed) {
      if (!is_wanted(source.filter, instance)) continue;
      matches = true;
      tags.insert(instance.tags.begin(), instance.tags.end());
    }
    if (!matches) continue;
    items.push_back({text_field("name", name), text_field("service", name), tags_field(tags),
                     instances_field(name, answer, source, warnings)});
  }
  return list_field("", std::move(items));
}

Field prefix_field(const std::string& prefix, const Answers& answers) {
  std::vector<Scope> items;
  for (auto entry = answers.keys.lower_bound(prefix);
       entry != answers.keys.end() && entry->first.starts_with(prefix); ++entry) {
    items.push_back({text_field("key", entry->first), text_field("name", entry->first.substr(prefix.size())),
                     setting_field("value", entry->second)});
  }
  return list_field("", std::move(items));
}

/// A computed name comes from data. If the cluster would reject the name, nothing can be stored under it.
bool can_exist(const Source& source) {
  const std::string& name = source.name;
  if (source.operands.empty()) return true;
  if (source.kind != Source::Kind::kService) return !name.empty() && name.size() <= limits::kMaxKeyBytes;
  return !name.empty() && name.size() <= limits::kMaxNameBytes && is_utf8(name) &&
         name.find('\0') == std::string::npos;
}

}  // namespace

Queries queries_of(const Source& source, const Answers& answers) {
  using enum Query::Kind;
  Queries queries;
  if (!can_exist(source)) return queries;
  if (source.kind == Source::Kind::kKey) queries.insert({kKey, source.name});
  if (source.kind == Source::Kind::kPrefix) queries.insert({kPrefix, source.name});
  if (source.kind == Source::Kind::kService) {
    queries.insert({kRoutableInstances, source.name});
    if (!source.health.empty()) queries.insert({kListedInstances, source.name});
  }
  if (source.kind == Source::Kind::kServices) {
    queries.insert({kServiceNames});
    for (const std::string& name : answers.service_names) queries.insert({kRoutableInstances, name});
  }
  return queries;
}

Field value_of(const Source& source, const Answers& answers, Warnings& warnings) {
  if (!can_exist(source)) return {};
  switch (source.kind) {
    case Source::Kind::kService:
      return instances_field(source.name, answer_for(source.name, answers), source, warnings);
    case Source::Kind::kServices:
      return services_field(source, answers, warnings);
    case Source::Kind::kPrefix:
      return prefix_field(source.name, answers);
    case Source::Kind::kKey: {
      const auto found = answers.keys.find(source.name);
      return found == answers.keys.end() ? Field{} : setting_field("", found->second);
    }
    case Source::Kind::kEnvironment: {
      const char* const value = std::getenv(source.name.c_str());
      return value == nullptr ? Field{} : setting_field("", value);
    }
    case Source::Kind::kEquals:
    case Source::Kind::kBoolean:
      break;
  }
  return {};
}

Field sample_of(const Source& source) {
  if (source.is_test()) return flag_field("", true);
  if (source.kind == Source::Kind::kEnvironment) return setting_field("", "");
  const client::Instance instance{.tags = {""}, .metadata = {{"", ""}}, .ports = {{"", 0}}};
  Answers answers;
  answers.service_names.insert("");
  answers.services[""] = {{instance}, {instance}};
  answers.keys[""] = "";
  Warnings ignored;
  return value_of({source.kind}, answers, ignored);
}

}  // namespace holdfast::cli
