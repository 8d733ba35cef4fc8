#include "base/instance_address.h"
#include "base/text.h"
#include "rpc/protocols/consul/check_definition.h"
#include "rpc/protocols/consul/endpoints.h"

namespace holdfast::rpc::consul {

namespace {

constexpr std::uint64_t kMaxPort = 65'535;
constexpr std::uint64_t kMaxWeight = 65'535;

/// `name_field`: an agent calls it Name, and the catalog calls it Service.
catalog::Service read_service(const Fields& fields, std::string_view name_field) {
  catalog::Service service{.id = fields.text("ID"),
                           .name = fields.text(name_field),
                           .address = fields.text("Address"),
                           .port = static_cast<std::uint16_t>(fields.number("Port", kMaxPort)),
                           .tags = fields.texts("Tags"),
                           .meta = fields.pairs("Meta"),
                           .enables_tag_override = fields.boolean("EnableTagOverride")};
  if (service.name.empty())
    fields.reject("Missing service name; set " + std::string(name_field) + " in the service's object");
  if (service.id.empty()) service.id = service.name;
  if (const std::string kind = fields.text("Kind"); !kind.empty() && kind != "typical")
    fields.reject("the service mesh is not supported; remove Kind");
  if (const auto address = IpAddress::parse(service.address)) {
    if (service.address.starts_with('[')) service.address = address->to_string();
    if (address == IpAddress::parse("0.0.0.0") || address == IpAddress::parse("::"))
      fields.reject("Invalid service address " + service.address + "; omit Address to use the client's");
  }
  const Fields weights = fields.object("Weights");
  service.passing_weight = static_cast<std::uint32_t>(weights.number("Passing", kMaxWeight, 1));
  service.warning_weight =
      static_cast<std::uint32_t>(weights.number("Warning", kMaxWeight, fields.is_set("Weights") ? 0 : 1));
  // Go's client sends two zeros to the catalog if the weights are not set.
  if (name_field == "Service" && service.passing_weight == 0)
    service.passing_weight = service.warning_weight = 1;
  if (service.passing_weight == 0) fields.reject("Invalid Weights: Passing must be greater than 0");
  for (const auto& [tag, value] : fields.entries("TaggedAddresses")) {
    const Fields tagged = fields.nested(*value);
    service.tagged_addresses[tag] = {tagged.text("Address"),
                                     static_cast<std::uint16_t>(tagged.number("Port", kMaxPort))};
  }
  return service;
}

/// The field Check, followed by the list Checks.
std::vector<Fields> check_objects(const Fields& fields) {
  std::vector<Fields> checks = fields.objects("Checks");
  if (fields.is_set("Check")) checks.insert(checks.begin(), fields.object("Check"));
  return checks;
}

/// Sends an empty response. A missing service or check is 404.
Sent change_existing(Exchange& exchange, catalog::Edit edit) {
  return exchange.try_call(state::ChangeCatalog{std::move(edit)}, [&exchange](const Result<Answer>& answer) {
    if (answer) return exchange.send_text(200, "");
    if (answer.error().code == Errc::kInstanceNotFound)
      return exchange.send_text(404, answer.error().message);
    return exchange.send_error(answer.error());
  });
}

Sent report(Exchange& exchange, catalog::Health status, std::string_view output) {
  return change_existing(
      exchange,
      catalog::ReportTtl{{exchange.agent_node().name, exchange.subject()}, status, clean_output(output)});
}

Sent maintain(Exchange& exchange, const std::string& service_id) {
  if (exchange.text("enable").empty()) exchange.reject("Missing value for enable; use true or false");
  return change_existing(exchange,
                         catalog::Maintain{exchange.agent_node(), service_id, exchange.boolean("enable"),
                                           clean_output(exchange.text("reason"))});
}

/// Nobody runs such a check. Its definition is kept for tools that compare it, such as Terraform.
catalog::Check read_catalog_check(const Fields& fields) {
  const Fields definition = fields.object("Definition");
  const auto span = [&definition](std::string_view name) {
    return std::chrono::ceil<milliseconds>(definition.duration(name).value_or(std::chrono::nanoseconds(0)));
  };
  return {.id = fields.text(fields.is_set("CheckID") ? "CheckID" : "Name"),
          .name = fields.text("Name"),
          .service_id = fields.text("ServiceID"),
          .status = read_status(fields),
          .notes = fields.text("Notes"),
          .output = clean_output(fields.text("Output")),
          .interval = span("Interval"),
          .deregister_after = span("DeregisterCriticalServiceAfter"),
          .probe = {.target = definition.text(definition.is_set("HTTP") ? "HTTP" : "TCP"),
                    .uses_head = definition.text("Method") == "HEAD",
                    .skips_verify = definition.boolean("TLSSkipVerify"),
                    .timeout = span("Timeout")}};
}

/// Completes a registration with SkipNodeUpdate whose node is not stored in the catalog.
Sent register_with_new_node(Exchange& exchange, const catalog::Register& given) {
  return exchange.call(
      QueryCatalog{.kind = QueryCatalog::Kind::kNode, .name = given.node.name, .serializable = true},
      [&exchange, given](const Answer& answer) {
        catalog::Register registration = given;
        catalog::Node& node = registration.node;
        // The nodes of members and of the registry's other instances are listed without being stored.
        if (const auto& listed = std::get<CatalogAnswer>(answer).view->nodes; !listed.empty())
          node = {.name = given.node.name, .address = listed.front()->node->address, .is_permanent = true};
        // Consul leaves the address empty. Here, DNS and the SDKs need an address for every instance.
        if (node.address.empty() && !given.service.empty() &&
            is_valid_instance_address(given.service.front().address))
          node.address = given.service.front().address;
        if (node.address.empty()) node.address = exchange.agent_node().address;
        return exchange.change_catalog(std::move(registration), true);
      });
}

}  // namespace

Sent register_service(Exchange& exchange) {
  const Fields fields = exchange.fields();
  if (!fields.has("Name") && (fields.has("Service") || fields.has("Services")))
    fields.reject(
        "Missing service name; send one service without an enclosing \"service\" object, or pass the file to "
        "\"consul services register\"");
  catalog::Register registration{exchange.agent_node(), {read_service(fields, "Name")}};
  registration.replaces_checks = exchange.boolean("replace-existing-checks");
  const catalog::Service& service = registration.service.front();
  std::vector<Fields> checks = check_objects(fields);
  std::erase_if(checks, [](const Fields& check) { return check.is_empty(); });
  for (const Fields& definition : checks) {
    catalog::Check& check = registration.checks.emplace_back(read_agent_check(definition, exchange.origin()));
    check.service_id = service.id;
    check.id = definition.text("CheckID");
    if (check.id.empty())
      check.id = "service:" + service.id +
                 (checks.size() > 1 ? ":" + std::to_string(registration.checks.size()) : "");
    if (check.name.empty()) check.name = "Service '" + service.name + "' check";
  }
  return exchange.change_catalog(std::move(registration));
}

Sent deregister_service(Exchange& exchange) {
  return change_existing(exchange,
                         catalog::Deregister{exchange.agent_node().name, exchange.subject(), {}, true});
}

Sent maintain_service(Exchange& exchange) { return maintain(exchange, exchange.subject()); }
Sent maintain_node(Exchange& exchange) { return maintain(exchange, {}); }

Sent register_check(Exchange& exchange) {
  const Fields fields = exchange.fields();
  if (!fields.is_set("Name")) fields.reject("Missing check name");
  catalog::Check check = read_agent_check(fields, exchange.origin());
  check.id = fields.text(fields.is_set("ID") ? "ID" : fields.is_set("CheckID") ? "CheckID" : "Name");
  check.service_id = fields.text("ServiceID");
  return change_existing(exchange, catalog::Register{exchange.agent_node(), {}, {std::move(check)}});
}

Sent deregister_check(Exchange& exchange) {
  return change_existing(exchange,
                         catalog::Deregister{exchange.agent_node().name, {}, exchange.subject(), true});
}

Sent pass_check(Exchange& exchange) {
  return report(exchange, catalog::Health::kPassing, exchange.text("note"));
}
Sent warn_check(Exchange& exchange) {
  return report(exchange, catalog::Health::kWarning, exchange.text("note"));
}
Sent fail_check(Exchange& exchange) {
  return report(exchange, catalog::Health::kCritical, exchange.text("note"));
}

Sent update_check(Exchange& exchange) {
  const Fields fields = exchange.fields();
  if (!fields.is_set("Status")) fields.reject("Missing check status; use passing, warning or critical");
  return report(exchange, read_status(fields), fields.text("Output"));
}

Sent register_in_catalog(Exchange& exchange) {
  const Fields fields = exchange.fields();
  if (auto refused = exchange.refuse_datacenter(fields.text("Datacenter"))) return *std::move(refused);
  // A new node keeps the spelling of its name.
  const std::string stored = exchange.stored_node_name(fields.text("Node"));
  const bool is_stored = exchange.client().context.has_catalog_node(stored);
  catalog::Register registration{{.name = is_stored ? stored : fields.text("Node"),
                                  .address = fields.text("Address"),
                                  .id = fields.text("ID"),
                                  .meta = fields.pairs("NodeMeta"),
                                  .tagged_addresses = fields.pairs("TaggedAddresses"),
                                  .is_permanent = true}};
  const bool keeps_node = fields.boolean("SkipNodeUpdate");
  if (registration.node.name.empty() || (registration.node.address.empty() && !keeps_node))
    fields.reject("Must provide Node and Address");
  if (fields.is_set("Service"))
    registration.service.push_back(read_service(fields.object("Service"), "Service"));
  for (const Fields& check : check_objects(fields)) registration.checks.push_back(read_catalog_check(check));
  if (!keeps_node) return exchange.change_catalog(std::move(registration), true);

  // A node without an address is left as it is. The complete registration is needed only if the node is new.
  catalog::Register without_node = registration;
  without_node.node = {registration.node.name};
  return exchange.try_call(state::ChangeCatalog{std::move(without_node)},
                           [&exchange, registration](const Result<Answer>& answer) {
                             if (answer) return exchange.send_json("true");
                             if (answer.error().code != Errc::kInstanceNotFound)
                               return exchange.send_error(answer.error());
                             return register_with_new_node(exchange, registration);
                           });
}

Sent deregister_from_catalog(Exchange& exchange) {
  const Fields fields = exchange.fields();
  if (auto refused = exchange.refuse_datacenter(fields.text("Datacenter"))) return *std::move(refused);
  if (!fields.is_set("Node")) fields.reject("Must provide Node");
  const catalog::Deregister removal{exchange.stored_node_name(fields.text("Node")), fields.text("ServiceID"),
                                    fields.text("CheckID")};
  if (removal.service_id.empty()) return exchange.change_catalog(removal, true);
  return exchange.call(
      QueryCatalog{.kind = QueryCatalog::Kind::kNode, .name = removal.node, .serializable = true},
      [&exchange, removal](const Answer& answer) {
        const InstanceView* found = nullptr;
        for (const InstanceView& instance : std::get<CatalogAnswer>(answer).view->instances) {
          if (instance.service->id == removal.service_id && (found == nullptr || instance.is_in_catalog))
            found = &instance;
        }
        if (found == nullptr || found->is_in_catalog) return exchange.change_catalog(removal, true);
        return exchange.send_text(400, "\"" + removal.service_id +
                                           "\" was not registered through Consul's API; use \"holdfast "
                                           "deregister\" or \"holdfast member remove\"");
      });
}

}  // namespace holdfast::rpc::consul
