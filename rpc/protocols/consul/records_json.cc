#include "rpc/protocols/consul/records_json.h"

#include "rpc/protocols/consul/json_writer.h"
#include "rpc/protocols/consul/node_names.h"
#include "rpc/protocols/consul/record_values.h"

namespace holdfast::rpc::consul {

namespace {

constexpr std::string_view kNoProxy = R"({"MeshGateway":{},"Expose":{}})";

void add_revisions(ObjectWriter& object, const catalog::Revisions& revisions) {
  object.add("CreateIndex", revisions.created.value()).add("ModifyIndex", revisions.modified.value());
}

void add_node_fields(ObjectWriter& object, const catalog::Node& node, std::string_view datacenter) {
  object.add("ID", shown_node_id(node)).add("Node", shown_node_name(node)).add("Address", node.address);
  object.add("Datacenter", datacenter);
  if (has_default_addresses(node)) {
    ObjectWriter(object.field("TaggedAddresses")).add("lan", node.address).add("wan", node.address);
  } else {
    object.add("TaggedAddresses", node.tagged_addresses);
  }
}

void write_weights(const catalog::Service& service, std::string& out) {
  ObjectWriter(out).add("Passing", service.passing_weight).add("Warning", service.warning_weight);
}

void add_tagged_addresses(ObjectWriter& object, std::string_view name, const catalog::Service& service) {
  if (service.tagged_addresses.empty()) return;
  ObjectWriter addresses(object.field(name));
  for (const auto& [tag, tagged] : service.tagged_addresses)
    ObjectWriter(addresses.field(tag)).add("Address", tagged.address).add("Port", tagged.port);
}

/// Only for a check of catalog/register. The URL of an agent's check can contain a password.
void write_definition(const catalog::Check& check, std::string& out) {
  ObjectWriter object(out);
  const catalog::Probe& probe = check.probe;
  if (check.kind != catalog::Check::Kind::kManual) return;
  if (probe.target.find("://") != std::string::npos) {
    object.add("HTTP", probe.target).add("Method", probe.uses_head ? "HEAD" : "GET");
  } else if (!probe.target.empty()) {
    object.add("TCP", probe.target);
  }
  if (probe.skips_verify) object.add("TLSSkipVerify", true);
  for (const auto& [name, span] : {std::pair("Interval", check.interval), std::pair("Timeout", probe.timeout),
                                   std::pair("DeregisterCriticalServiceAfter", check.deregister_after)}) {
    if (span == milliseconds(0)) continue;
    object.add(name, span.count() % 1000 == 0 ? std::to_string(span.count() / 1000) + "s"
                                              : std::to_string(span.count()) + "ms");
  }
}

}  // namespace

void write_node(const catalog::Node& node, std::string_view datacenter, std::string& out) {
  ObjectWriter object(out);
  add_node_fields(object, node, datacenter);
  add_revisions(object.add("Meta", node.meta), node.revisions);
}

void write_service(const catalog::Service& service, std::string_view datacenter, std::string& out,
                   std::string_view content_hash) {
  ObjectWriter object(out);
  object.add("ID", service.id).add("Service", service.name).add("Tags", service.tags);
  object.add("Address", service.address).add("Meta", service.meta).add("Port", service.port);
  add_tagged_addresses(object, "TaggedAddresses", service);
  write_weights(service, object.field("Weights"));
  object.add("EnableTagOverride", service.enables_tag_override).add("Datacenter", datacenter);
  if (content_hash.empty()) {
    object.field("Proxy") += kNoProxy;
    object.field("Connect") += "{}";
  } else {
    object.add("ContentHash", content_hash);
  }
  add_revisions(object, service.revisions);
}

void write_check(const catalog::Check& check, const catalog::Node& node, const catalog::Service* service,
                 std::string& out) {
  ObjectWriter object(out);
  object.add("Node", shown_node_name(node)).add("CheckID", check.id).add("Name", check.name);
  object.add("Status", shown_status(check.status)).add("Notes", check.notes).add("Output", check.output);
  object.add("ServiceID", check.service_id);
  if (service != nullptr) {
    object.add("ServiceName", service->name).add("ServiceTags", service->tags);
  } else {
    object.add("ServiceName", "").field("ServiceTags") += "[]";
  }
  object.add("Type", shown_check_type(check.kind));
  write_definition(check, object.field("Definition"));
  add_revisions(object, check.revisions);
}

void write_health_entry(const InstanceView& instance, std::string_view datacenter, std::string& out) {
  const catalog::Node& node = *instance.node->node;
  ObjectWriter object(out);
  write_node(node, datacenter, object.field("Node"));
  write_service(*instance.service, datacenter, object.field("Service"));
  object.field("Checks") += '[';
  for (const auto& check : instance.node->checks) write_check(*check, node, nullptr, next_item(out));
  for (const auto& check : instance.checks) write_check(*check, node, instance.service.get(), next_item(out));
  out += ']';
}

void write_catalog_entry(const InstanceView& instance, std::string_view datacenter, std::string& out) {
  const catalog::Service& service = *instance.service;
  ObjectWriter object(out);
  add_node_fields(object, *instance.node->node, datacenter);
  object.add("NodeMeta", instance.node->node->meta).add("ServiceKind", "").add("ServiceID", service.id);
  object.add("ServiceName", service.name)
      .add("ServiceTags", service.tags)
      .add("ServiceAddress", service.address);
  add_tagged_addresses(object, "ServiceTaggedAddresses", service);
  write_weights(service, object.field("ServiceWeights"));
  object.add("ServiceMeta", service.meta).add("ServicePort", service.port);
  object.field("ServiceProxy") += kNoProxy;
  object.field("ServiceConnect") += "{}";
  add_revisions(object.add("ServiceEnableTagOverride", service.enables_tag_override), service.revisions);
}

}  // namespace holdfast::rpc::consul
