#include "rpc/catalog/views.h"

#include <algorithm>
#include <set>

#include "base/endpoint.h"
#include "base/letter_case.h"
#include "base/unicode.h"
#include "rpc/methods/services.h"

namespace holdfast::rpc {

namespace {

using catalog::Shared;

template <typename Record>
Shared<Record> share(Record record) {
  return std::make_shared<const Record>(std::move(record));
}

std::unexpected<Error> too_many_keys() {
  return fail(Errc::kLimitExceeded,
              "a response can contain at most " + std::to_string(QueryCatalog::kMaxKeys) + " keys and " +
                  std::to_string(QueryCatalog::kMaxKeyBytes) + " bytes; use a longer prefix");
}

Result<CatalogView> key_view(const QueryCatalog& query, const config::ConfigTable& config,
                             const auth::NameRanges& readable) {
  CatalogView view;
  std::size_t bytes = 0;
  const config::KeyRange range = query.key_range();
  for (auto [row, end] = config.range(range); row != end;) {
    if (!readable.contains(row->first)) {
      view.omits_keys = true;
      row = readable.seek(config.all(), row);
      if (row == config.all().end() || !range.contains(row->first)) break;
    }
    const auto& [key, stored] = *row++;
    if (query.kind != QueryCatalog::Kind::kKey && !is_utf8(key)) continue;  // JSON cannot name it
    if (query.kind != QueryCatalog::Kind::kKeyNames) {
      bytes += view.keys.emplace_back(stored.now).text_bytes();
    } else if (const std::size_t cut = key.find(query.separator, query.name.size());
               query.separator.empty() || cut == std::string::npos) {
      bytes += view.key_names.emplace_back(key).size();
    } else {
      const std::string& folder = view.key_names.emplace_back(key.substr(0, cut + query.separator.size()));
      bytes += folder.size();
      row = config.range(config::KeyRange::prefix(folder)).second;
    }
    if (view.keys.size() + view.key_names.size() > QueryCatalog::kMaxKeys ||
        bytes > QueryCatalog::kMaxKeyBytes)
      return too_many_keys();
  }
  return view;
}

CatalogView session_view(const QueryCatalog& query, const state::Machine& machine) {
  CatalogView view;
  const catalog::CatalogTable& table = machine.catalog();
  const auto add = [&](LeaseId id) {
    if (table.session(id) && machine.leases().is_live(id)) view.sessions.emplace_back(id, table.session(id));
  };
  if (query.session) {
    add(*query.session);
  } else if (!query.name.empty()) {
    for (const LeaseId id : table.sessions_of({query.name, ""})) add(id);
  } else {
    for (const auto& [id, session] : table.rows().sessions.all()) add(id);
  }
  return view;
}

/// Builds the views of nodes, services and checks.
class DiscoveryView {
 public:
  DiscoveryView(const node::Node& node, const auth::NameRanges& readable)
      : node_(node), machine_(node.machine()), table_(machine_.catalog()), readable_(readable) {}

  CatalogView build(const QueryCatalog& query) {
    using enum QueryCatalog::Kind;
    if (query.kind == kServiceNames) {
      add_service_names();
    } else if (query.kind == kService) {
      add_service(query.name);
    } else if (query.kind == kNode || query.kind == kAgent) {
      add_node(query.name, query.kind == kNode);
    } else {
      add_everything(query.kind == kChecks);
    }
    return std::move(view_);
  }

 private:
  /// Calls visit(service name, instance, its record in the catalog or null) for the listed instances.
  void for_each_instance(const std::string& service, const auto& visit) const {
    if (!readable_.contains(service)) return;
    for (const registry::Instance* const instance : machine_.registry().resolve(service, {})) {
      const Shared<catalog::Service> record = table_.service_of(service, instance->id);
      if (!record || !record->unlisted_since) visit(service, *instance, record);
    }
  }

  void for_all_instances(const auto& visit) const {
    for (const auto& [service, count] : machine_.registry().services()) for_each_instance(service, visit);
  }

  /// Whether DeregisterCriticalServiceAfter has unlisted the service. The user has asked for its removal.
  bool counts_as_deregistered(const catalog::Key& key) const {
    const auto asks_for_removal = [](const auto& check) {
      return check->status == catalog::Health::kCritical && check->deregister_after > milliseconds(0);
    };
    return table_.service(key)->unlisted_since &&
           std::ranges::any_of(table_.checks_of(key), asks_for_removal);
  }

  void add_record(const catalog::Key& key) {
    const Shared<catalog::Service> record = table_.service(key);
    const auto* const instance = machine_.registry().find(record->name, catalog::instance_id(key));
    if (instance != nullptr && readable_.contains(record->name) && !counts_as_deregistered(key))
      add_instance(record->name, *instance, record);
  }

  /// `name`: in any letter case; empty: all services.
  void add_unlisted(const std::string& name) {
    for (const auto& [service, failing] : table_.all_failing()) {
      if (!name.empty() && lower_case(service) != lower_case(name)) continue;
      for (const catalog::Key& key : failing.unlisted) add_record(key);
    }
  }

  /// Adds the members as instances of kMembersService, unless a user has a service of that name.
  /// `node`: empty for all members.
  void add_members(const std::string& node) {
    const std::string name(kMembersService);
    if (!readable_.contains(name) || !machine_.registry().spellings(name).empty()) return;
    for (const registry::Instance& member : member_instances(node_)) {
      if (!node.empty() && member.id != node) continue;
      // A user may register a node with a member's name, which must not redirect the cluster's clients.
      NodeView host = *catalog_node(member.id);
      if (auto own = member_node(member.id); own && own->address != host.node->address)
        host.node = std::move(own);
      InstanceView& added = view_.instances.emplace_back(InstanceView{
          share(std::move(host)), share(catalog::Service{.id = name, .name = name, .port = member.port})});
      if (!is_critical(member)) continue;
      added.checks.push_back(share(catalog::Check{.id = "service:" + name,
                                                  .name = "Member is reachable",
                                                  .service_id = name,
                                                  .output = member.note}));
    }
  }

  void add_service_names() {
    std::map<std::string, std::set<std::string>> tags;
    if (readable_.contains(kMembersService)) tags.try_emplace(std::string(kMembersService));
    for_all_instances([&](const std::string& service, const registry::Instance& instance, const auto&) {
      tags[service].insert(instance.tags.begin(), instance.tags.end());
    });
    for (const auto& [service, all] : tags) view_.service_tags.push_back({service, {all.begin(), all.end()}});
  }

  void add_service(const std::string& name) {
    for (const std::string& spelling : machine_.registry().spellings(name))
      for_each_instance(spelling, [this](const auto&... found) { add_instance(found...); });
    add_unlisted(name);
    if (lower_case(name) == kMembersService) add_members("");
  }

  void add_node(const std::string& name, bool includes_registry) {
    if (const Shared<NodeView> node = catalog_node(name)) view_.nodes.push_back(node);
    for (const Shared<catalog::Service>& record : table_.services_on(name)) add_record({name, record->id});
    if (!includes_registry) {
      for (const catalog::Key& key : table_.shared_with(name)) add_record(key);
      return;
    }
    add_members(name);
    if (machine_.registry().all().size() == table_.rows().services.all().size()) return;
    for_all_instances(
        [&](const std::string& service, const registry::Instance& instance, const auto& record) {
          if (!record && node_name_of(instance.address) == name) add_instance(service, instance, record);
        });
    if (view_.nodes.empty() && !view_.instances.empty()) view_.nodes.push_back(view_.instances.front().node);
  }

  void add_everything(bool includes_instances) {
    for_all_instances(
        [&](const std::string& service, const registry::Instance& instance, const auto& record) {
          if (includes_instances) return add_instance(service, instance, record);
          if (!record) address_node(instance.address);
        });
    if (includes_instances) {
      add_unlisted("");
      add_members("");
    }
    std::map<std::string, Shared<NodeView>> nodes;
    for (const auto& [name, node] : table_.rows().nodes.all()) nodes.emplace(name, catalog_node(name));
    for (const auto& [id, member] : machine_.members()) nodes.emplace(member.name, catalog_node(member.name));
    for (const auto& [address, node] : address_nodes_) nodes.emplace(node->node->name, node);
    for (auto& [name, node] : nodes) {
      if (node) view_.nodes.push_back(std::move(node));
    }
  }

  void add_instance(const std::string& service, const registry::Instance& instance,
                    const Shared<catalog::Service>& record) {
    InstanceView& added = view_.instances.emplace_back();
    if (record) {
      const catalog::Key key = catalog::service_key(instance.id);
      added = {catalog_node(key.first), record, table_.checks_of(key), true};
    } else {
      added = registry_instance(service, instance);
    }
    const auto is_maintenance = [](const auto& check) {
      return check->kind == catalog::Check::Kind::kMaintenance;
    };
    if (!instance.maintenance || std::ranges::any_of(added.checks, is_maintenance)) return;
    const std::vector<registry::Maintenance> causes = maintenances_of(machine_, service, instance);
    if (causes.front().source == registry::Maintenance::Source::kConsulNode) return;
    added.checks.push_back(
        share(catalog::Check{.id = catalog::maintenance_check_id(added.service->id),
                             .name = "Service Maintenance Mode",
                             .service_id = added.service->id,
                             .kind = catalog::Check::Kind::kMaintenance,
                             .notes = causes.front().reason,
                             .output = "Started through Holdfast's API",
                             .revisions = {instance.mod_revision, instance.mod_revision}}));
  }

  InstanceView registry_instance(const std::string& service, const registry::Instance& instance) {
    const catalog::Revisions revisions{instance.mod_revision, instance.mod_revision};
    return {address_node(instance.address),
            share(catalog::Service{.id = instance.id,
                                   .name = service,
                                   .address = instance.address,
                                   .port = instance.port,
                                   .tags = instance.tags,
                                   .meta = instance.metadata,
                                   .passing_weight = instance.weight,
                                   .revisions = revisions}),
            {share(catalog::Check{.id = "service:" + instance.id,
                                  .name = "Service '" + service + "' check",
                                  .service_id = instance.id,
                                  .status = instance.health,
                                  .output = instance.note,
                                  .revisions = revisions})}};
  }

  Shared<NodeView> address_node(const std::string& address) {
    Shared<NodeView>& view = address_nodes_[address];
    if (!view)
      view = share(NodeView{share(catalog::Node{.name = node_name_of(address), .address = address})});
    return view;
  }

  /// A member's node is listed also while the catalog has no row for it.
  Shared<catalog::Node> member_node(const std::string& name) const {
    for (const auto& [id, member] : machine_.members()) {
      if (member.name != name) continue;
      const Result<Endpoint> endpoint = parse_endpoint(node_.client_endpoint(id));
      return share(catalog::Node{.name = name, .address = endpoint ? endpoint->host : "", .has_agent = true});
    }
    return nullptr;
  }

  /// Returns: null if there is no such node.
  Shared<NodeView> catalog_node(const std::string& name) {
    Shared<NodeView>& view = catalog_nodes_[name];
    if (view) return view;
    NodeView made{table_.node(name), table_.checks_of({name, ""})};
    if (!made.node) made.node = member_node(name);
    if (!made.node) return nullptr;
    if (made.node->has_agent && !table_.check({name, std::string(catalog::kAgentCheckId)})) {
      made.checks.push_back(share(catalog::Check{.id = std::string(catalog::kAgentCheckId),
                                                 .name = "Serf Health Status",
                                                 .status = catalog::Health::kPassing,
                                                 .revisions = made.node->revisions}));
    }
    return view = share(std::move(made));
  }

  const node::Node& node_;
  const state::Machine& machine_;
  const catalog::CatalogTable& table_;
  const auth::NameRanges& readable_;
  CatalogView view_;
  std::map<std::string, Shared<NodeView>> catalog_nodes_;  // by name
  std::map<std::string, Shared<NodeView>> address_nodes_;  // by address
};

}  // namespace

Result<CatalogView> build_view(const QueryCatalog& query, const node::Node& node,
                               const auth::NameRanges& readable) {
  const state::Machine& machine = node.machine();
  if (query.reads_keys()) return key_view(query, machine.config(), readable);
  if (query.kind == QueryCatalog::Kind::kNothing) return CatalogView();
  if (query.kind == QueryCatalog::Kind::kSessions) return session_view(query, machine);
  return DiscoveryView(node, readable).build(query);
}

}  // namespace holdfast::rpc
