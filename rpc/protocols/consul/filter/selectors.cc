#include "rpc/protocols/consul/filter/selectors.h"

#include <algorithm>
#include <array>
#include <optional>

#include "base/text.h"
#include "rpc/protocols/consul/node_names.h"
#include "rpc/protocols/consul/record_values.h"

namespace holdfast::rpc::consul::filtering {

namespace {

using FieldTable = std::vector<Field>;

Value text_value(std::string_view text) { return {.text = text}; }
Value number_value(std::size_t number) { return {.number = static_cast<std::int64_t>(number)}; }

Value set_value(std::size_t size, bool has_key) {
  return {.number = static_cast<std::int64_t>(size), .has_key = has_key};
}

template <typename Map>
Value map_keys(const Map& map, const Lookup& in) {
  return set_value(map.size(), map.contains(in.key));
}

Value map_entry(const catalog::Metadata& map, const Lookup& in) {
  const auto found = map.find(in.key);
  return found == map.end() ? Value{.is_missing = true} : text_value(found->second);
}

Value read_tags(Lookup& in) {
  if (in.subject.service == nullptr) return {};
  const std::vector<std::string>& tags = in.subject.service->tags;
  return set_value(tags.size(), std::any_of(tags.begin(), tags.end(), [&](const std::string& tag) {
                     in.work += 1 + (tag.size() == in.key.size() ? tag.size() : 0);
                     return tag == in.key;
                   }));
}

Value read_node_name(Lookup& in) {
  const catalog::Node& node = *in.subject.node;
  in.work += node.name.size();
  in.buffer = shown_node_name(node);
  return {.text = in.buffer, .alias = node.name};
}

Value read_node_id(Lookup& in) {
  in.work += in.subject.node->name.size();
  in.buffer = shown_node_id(*in.subject.node);
  return text_value(in.buffer);
}

Value read_node_addresses(Lookup& in) {
  const catalog::Node& node = *in.subject.node;
  if (!has_default_addresses(node)) return map_keys(node.tagged_addresses, in);
  return set_value(2, in.key == "lan" || in.key == "wan");
}

Value read_node_address(Lookup& in) {
  const catalog::Node& node = *in.subject.node;
  if (!has_default_addresses(node)) return map_entry(node.tagged_addresses, in);
  return {.text = node.address, .is_missing = !read_node_addresses(in).has_key};
}

/// Reads both the address and the port.
Value read_service_address(Lookup& in) {
  const auto& addresses = in.subject.service->tagged_addresses;
  const auto found = addresses.find(in.key);
  if (found == addresses.end()) return {.is_missing = true};
  return {.text = found->second.address, .number = found->second.port};
}

FieldTable node_fields(const std::string& meta) {
  return {
      {"ID", Type::kText, read_node_id},
      {"Node", Type::kText, read_node_name},
      {"Address", Type::kText, [](Lookup& in) { return text_value(in.subject.node->address); }},
      {"Datacenter", Type::kText, [](Lookup& in) { return text_value(in.subject.datacenter); }},
      {"TaggedAddresses", Type::kSet, read_node_addresses},
      {"TaggedAddresses.*", Type::kText, read_node_address},
      {meta, Type::kSet, [](Lookup& in) { return map_keys(in.subject.node->meta, in); }},
      {meta + ".*", Type::kText, [](Lookup& in) { return map_entry(in.subject.node->meta, in); }},
  };
}

void append_fields(FieldTable& table, const std::string& prefix, const FieldTable& fields) {
  for (const Field& field : fields)
    table.push_back({prefix + field.name, field.type, field.read, field.scope});
}

/// Holdfast has no service mesh, so these fields have their zero values.
FieldTable proxy_fields() {
  FieldTable table = {{"DestinationServiceName"},
                      {"DestinationServiceID"},
                      {"LocalServiceAddress"},
                      {"LocalServicePort", Type::kNumber},
                      {"Mode"},
                      {"MeshGateway.Mode"},
                      {"TransparentProxy.OutboundListenerPort", Type::kNumber},
                      {"Upstreams", Type::kObjects},
                      {"Expose.Checks", Type::kBool},
                      {"Expose.Paths", Type::kObjects}};
  for (const char* name :
       {"Upstreams.Datacenter", "Upstreams.DestinationType", "Upstreams.DestinationNamespace",
        "Upstreams.DestinationName", "Upstreams.LocalBindAddress", "Upstreams.MeshGateway.Mode",
        "Expose.Paths.Path", "Expose.Paths.Protocol"}) {
    table.push_back({name, Type::kText, nullptr, Scope::kNone});
  }
  for (const char* name :
       {"Upstreams.LocalBindPort", "Expose.Paths.ListenerPort", "Expose.Paths.LocalPathPort"})
    table.push_back({name, Type::kNumber, nullptr, Scope::kNone});
  table.push_back({"Expose.Paths.ParsedFromCheck", Type::kBool, nullptr, Scope::kNone});
  return table;
}

FieldTable service_fields(const std::string& name) {
  FieldTable table = {
      {"ID", Type::kText, [](Lookup& in) { return text_value(in.subject.service->id); }},
      {name, Type::kText, [](Lookup& in) { return text_value(in.subject.service->name); }},
      {"Tags", Type::kSet, read_tags},
      {"Address", Type::kText, [](Lookup& in) { return text_value(in.subject.service->address); }},
      {"Port", Type::kNumber, [](Lookup& in) { return number_value(in.subject.service->port); }},
      {"Meta", Type::kSet, [](Lookup& in) { return map_keys(in.subject.service->meta, in); }},
      {"Meta.*", Type::kText, [](Lookup& in) { return map_entry(in.subject.service->meta, in); }},
      {"TaggedAddresses", Type::kSet,
       [](Lookup& in) { return map_keys(in.subject.service->tagged_addresses, in); }},
      {"TaggedAddresses.*.Address", Type::kText, read_service_address},
      {"TaggedAddresses.*.Port", Type::kNumber, read_service_address},
      {"Weights.Passing", Type::kNumber,
       [](Lookup& in) { return number_value(in.subject.service->passing_weight); }},
      {"Weights.Warning", Type::kNumber,
       [](Lookup& in) { return number_value(in.subject.service->warning_weight); }},
      {"EnableTagOverride", Type::kBool,
       [](Lookup& in) { return number_value(in.subject.service->enables_tag_override ? 1 : 0); }},
      {"Kind"},
      {"Connect.Native", Type::kBool},
  };
  append_fields(table, "Proxy.", proxy_fields());
  return table;
}

/// `own`: the scope of a check's own fields. `inherited`: the scope of those from its node or service.
FieldTable check_fields(Scope own, Scope inherited) {
  return {
      {"Node", Type::kText, read_node_name, inherited},
      {"CheckID", Type::kText, [](Lookup& in) { return text_value(in.subject.check->id); }, own},
      {"Name", Type::kText, [](Lookup& in) { return text_value(in.subject.check->name); }, own},
      {"Status", Type::kText, [](Lookup& in) { return text_value(shown_status(in.subject.check->status)); },
       own},
      {"Notes", Type::kText, [](Lookup& in) { return text_value(in.subject.check->notes); }, own},
      {"Output", Type::kText, [](Lookup& in) { return text_value(in.subject.check->output); }, own},
      {"Type", Type::kText, [](Lookup& in) { return text_value(shown_check_type(in.subject.check->kind)); },
       own},
      {"ServiceID", Type::kText, [](Lookup& in) { return text_value(in.subject.check->service_id); },
       inherited},
      {"ServiceName", Type::kText,
       [](Lookup& in) {
         return in.subject.service != nullptr ? text_value(in.subject.service->name) : Value();
       },
       inherited},
      {"ServiceTags", Type::kSet, read_tags, inherited},
  };
}

Value read_check_count(Lookup& in) {
  return number_value(in.subject.node_checks.size() + in.subject.service_checks.size());
}

FieldTable shape_fields(FilterShape shape) {
  const FieldTable tenancy = {{"Namespace"}, {"Partition"}, {"PeerName"}};
  FieldTable table;
  switch (shape) {
    case FilterShape::kAgentService:
    case FilterShape::kNodeService:
      table = service_fields("Service");
      break;
    case FilterShape::kCheck:
      table = check_fields(Scope::kSubject, Scope::kSubject);
      break;
    case FilterShape::kNode:
      table = node_fields("Meta");
      break;
    case FilterShape::kCatalogEntry:
      table = node_fields("NodeMeta");
      append_fields(table, "Service", service_fields("Name"));
      break;
    case FilterShape::kHealthEntry:
      append_fields(table, "Node.", node_fields("Meta"));
      append_fields(table, "Service.", service_fields("Service"));
      table.push_back({"Checks", Type::kObjects, read_check_count});
      append_fields(table, "Checks.", check_fields(Scope::kEachCheck, Scope::kFirstChecks));
      for (const char* prefix : {"Node.", "Service.", "Checks."}) append_fields(table, prefix, tenancy);
      return table;
  }
  append_fields(table, "", tenancy);
  return table;
}

/// Returns: none if the path does not name this field.
std::optional<Selector> select_field(const Field& field, const std::vector<std::string>& path) {
  Selector selector{.field = &field};
  std::string_view rest = field.name;
  for (const std::string& part : path) {
    const std::string_view expected = rest.substr(0, rest.find('.'));
    if (rest.empty() || (expected != "*" && expected != part)) return std::nullopt;
    if (expected == "*") selector.key = part;
    rest.remove_prefix(std::min(rest.size(), expected.size() + 1));
  }
  return rest.empty() ? std::optional(selector) : std::nullopt;
}

/// Lists the selectors, without those that always have the zero value.
std::string selector_names(const FieldTable& table) {
  std::vector<std::string> names;
  for (const Field& field : table) {
    if (field.read == nullptr) continue;
    std::string& name = names.emplace_back(field.name);
    if (const std::size_t star = name.find('*'); star != std::string::npos) name.replace(star, 1, "KEY");
  }
  return joined(names, ", ");
}

}  // namespace

Result<Selector> find_selector(const std::vector<std::string>& path, FilterShape shape) {
  static const std::array<FieldTable, 6> kTables = {
      shape_fields(FilterShape::kAgentService), shape_fields(FilterShape::kCheck),
      shape_fields(FilterShape::kNode),         shape_fields(FilterShape::kNodeService),
      shape_fields(FilterShape::kCatalogEntry), shape_fields(FilterShape::kHealthEntry)};
  const FieldTable& table = kTables.at(static_cast<std::size_t>(shape));
  for (const Field& field : table) {
    if (auto selector = select_field(field, path)) return std::move(*selector);
  }
  return fail(Errc::kInvalidArgument, "this endpoint has no selector \"" + abbreviated(joined(path, ".")) +
                                          "\"; use one of " + selector_names(table));
}

}  // namespace holdfast::rpc::consul::filtering
