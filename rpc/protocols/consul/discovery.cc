#include <algorithm>

#include "base/letter_case.h"
#include "base/text.h"
#include "rpc/protocols/consul/endpoints.h"
#include "rpc/protocols/consul/json_writer.h"
#include "rpc/protocols/consul/record_values.h"
#include "rpc/protocols/consul/records_json.h"

namespace holdfast::rpc::consul {

namespace {

using QueryKind = QueryCatalog::Kind;

/// The parameters that select items. Copies share the counter of work.
class Selection {
 public:
  Selection(Exchange& exchange, FilterShape shape)
      : is_passing_only_(exchange.boolean("passing")),
        filter_(exchange.filter(shape)),
        datacenter_(exchange.datacenter()) {
    for (const std::string& tag : exchange.texts("tag")) {
      if (!tag.empty()) tags_.push_back(lower_case(tag));
    }
    for (const std::string& pair : exchange.texts("node-meta")) {
      const std::size_t colon = std::min(pair.find(':'), pair.size());
      node_meta_.emplace_back(pair.substr(0, colon), pair.substr(std::min(colon + 1, pair.size())));
    }
  }

  bool needs_instances() const { return !node_meta_.empty() || !filter_.is_empty(); }
  std::string_view datacenter() const { return datacenter_; }

  bool has_meta(const NodeView& view) const {
    return std::ranges::all_of(node_meta_, [&meta = view.node->meta](const auto& pair) {
      const auto found = meta.find(pair.first);
      return found != meta.end() && found->second == pair.second;
    });
  }

  /// `instance` and `check` are null if the item has none.
  bool passes_filter(const NodeView& node, const InstanceView* instance,
                     const catalog::Check* check = nullptr) const {
    if (filter_.is_empty()) return true;
    FilterSubject subject{datacenter_, node.node.get(), nullptr, check, node.checks};
    if (instance != nullptr) {
      subject.service = instance->service.get();
      subject.service_checks = instance->checks;
    }
    return filter_.matches(subject, *work_);
  }

  /// For the lists from which clients choose where to send traffic.
  bool routes_to(const InstanceView& instance) const {
    return !instance.service->unlisted_since && has_meta(*instance.node) &&
           passes_filter(*instance.node, &instance);
  }

  bool has_tags_and_health(const InstanceView& instance) const {
    const auto passes = [](const auto& check) { return check->status == catalog::Health::kPassing; };
    const auto has_tag = [&instance](const std::string& wanted) {
      return std::ranges::any_of(instance.service->tags,
                                 [&](const std::string& tag) { return lower_case(tag) == wanted; });
    };
    return std::ranges::all_of(tags_, has_tag) &&
           (!is_passing_only_ || (std::ranges::all_of(instance.checks, passes) &&
                                  std::ranges::all_of(instance.node->checks, passes)));
  }

  Listing listing(std::size_t count, decltype(Listing::write) write, bool is_object = false) const {
    return {count, std::move(write), is_object ? "{" : "[", is_object ? "}" : "]", work_};
  }

 private:
  bool is_passing_only_;
  Filter filter_;
  std::string_view datacenter_;
  std::vector<std::string> tags_;
  std::vector<std::pair<std::string, std::string>> node_meta_;
  std::shared_ptr<std::size_t> work_ =
      std::make_shared<std::size_t>(0);  // owners: the copies, and the listing
};

Sent list_instances(Exchange& exchange, FilterShape shape,
                    void (*write)(const InstanceView&, std::string_view, std::string&)) {
  const Selection selection(exchange, shape);
  return exchange.query(
      {QueryKind::kService, exchange.subject()}, [&exchange, write, selection](const CatalogView& view) {
        return exchange.send_listing(selection.listing(
            view.instances.size(), [&view, write, selection](std::size_t i, std::string& out) {
              const InstanceView& instance = view.instances[i];
              if (selection.has_tags_and_health(instance) && selection.routes_to(instance))
                write(instance, selection.datacenter(), next_item(out));
            }));
      });
}

enum class CheckFormat { kList, kById };

/// Lists the checks of the view's nodes, then those of its instances. `status`: "any" or a status.
Sent list_checks(Exchange& exchange, QueryCatalog query, CheckFormat format = CheckFormat::kList,
                 const std::string& status = "any") {
  const Selection selection(exchange, FilterShape::kCheck);
  const auto write = [format, status, selection](const CatalogView& view, std::size_t i, std::string& out) {
    const InstanceView* const instance =
        i < view.nodes.size() ? nullptr : &view.instances[i - view.nodes.size()];
    const NodeView& node = instance != nullptr ? *instance->node : *view.nodes[i];
    if (!selection.has_meta(node)) return;
    for (const auto& check : instance != nullptr ? instance->checks : node.checks) {
      if (status != "any" && status != shown_status(check->status)) continue;
      // An agent does not list the check of its own membership.
      if (format == CheckFormat::kById && check->id == catalog::kAgentCheckId) continue;
      if (!selection.passes_filter(node, instance, check.get())) continue;
      next_item(out);
      if (format == CheckFormat::kById) {
        write_value(check->id, out);
        out += ':';
      }
      write_check(*check, *node.node, instance != nullptr ? instance->service.get() : nullptr, out);
    }
  };
  return exchange.query(std::move(query), [&exchange, format, write, selection](const CatalogView& view) {
    return exchange.send_listing(selection.listing(
        view.nodes.size() + view.instances.size(),
        [&view, write](std::size_t i, std::string& out) { write(view, i, out); },
        format == CheckFormat::kById));
  });
}

/// An object with the view's services, by ID.
Listing services_by_id(const CatalogView& view, const Selection& selection) {
  const auto write = [&view, selection](std::size_t i, std::string& out) {
    const InstanceView& instance = view.instances[i];
    if (!selection.passes_filter(*instance.node, &instance)) return;
    write_value(instance.service->id, next_item(out));
    write_service(*instance.service, selection.datacenter(), out += ':');
  };
  return selection.listing(view.instances.size(), write, true);
}

/// Lists the services that have a selected instance, with the tags of those instances.
Sent list_selected_services(Exchange& exchange, const Selection& selection) {
  return exchange.query({QueryKind::kChecks}, [&exchange, selection](const CatalogView& view) {
    using TagsByService = std::map<std::string_view, std::set<std::string_view>>;
    auto collect = [&view, selection, services = TagsByService()](std::size_t i, std::string& out) mutable {
      const catalog::Service& service = *view.instances[i].service;
      if (selection.routes_to(view.instances[i]))
        services[service.name].insert(service.tags.begin(), service.tags.end());
      if (i + 1 < view.instances.size()) return;
      for (const auto& [name, tags] : services) {
        write_value(name, next_item(out));
        write_value(std::vector<std::string>(tags.begin(), tags.end()), out += ':');
      }
    };
    Listing listing = selection.listing(view.instances.size(), std::move(collect), true);
    listing.is_stateful = true;
    return exchange.send_listing(std::move(listing));
  });
}

}  // namespace

Sent get_agent_services(Exchange& exchange) {
  const Selection selection(exchange, FilterShape::kAgentService);
  return exchange.query({QueryKind::kAgent, exchange.agent_node().name},
                        [&exchange, selection](const CatalogView& view) {
                          return exchange.send_listing(services_by_id(view, selection));
                        });
}

Sent get_agent_service(Exchange& exchange) {
  const auto find = [&exchange](const CatalogView& view) -> const catalog::Service* {
    for (const InstanceView& instance : view.instances) {
      if (instance.service->id == exchange.subject()) return instance.service.get();
    }
    return nullptr;
  };
  // A service's revision changes with each of its fields.
  const auto hash_of = [](const catalog::Service& service) {
    return std::to_string(service.revisions.modified.value());
  };
  const auto is_unchanged = [&exchange, find, hash_of](const CatalogView& view) {
    return find(view) != nullptr && hash_of(*find(view)) == exchange.text("hash");
  };
  return exchange.query_while({QueryKind::kAgent, exchange.agent_node().name}, is_unchanged,
                              [&exchange, find, hash_of](const CatalogView& view) {
                                const catalog::Service* const service = find(view);
                                if (service == nullptr)
                                  return exchange.send_text(
                                      404, "unknown service ID: " + abbreviated(exchange.subject()));
                                std::string text;
                                write_service(*service, exchange.datacenter(), text, hash_of(*service));
                                exchange.add_header("X-Consul-ContentHash", hash_of(*service));
                                return exchange.send_json(std::move(text));
                              });
}

Sent get_agent_checks(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kAgent, exchange.agent_node().name}, CheckFormat::kById);
}

Sent get_service_names(Exchange& exchange) {
  if (const Selection selection(exchange, FilterShape::kCatalogEntry); selection.needs_instances())
    return list_selected_services(exchange, selection);
  return exchange.query({QueryKind::kServiceNames}, [&exchange](const CatalogView& view) {
    const auto write = [&view](std::size_t i, std::string& out) {
      write_value(view.service_tags[i].first, next_item(out));
      write_value(view.service_tags[i].second, out += ':');
    };
    return exchange.send_listing({view.service_tags.size(), write, "{", "}"});
  });
}

Sent get_catalog_service(Exchange& exchange) {
  return list_instances(exchange, FilterShape::kCatalogEntry, write_catalog_entry);
}

Sent get_nodes(Exchange& exchange) {
  const Selection selection(exchange, FilterShape::kNode);
  return exchange.query({QueryKind::kNodes}, [&exchange, selection](const CatalogView& view) {
    return exchange.send_listing(
        selection.listing(view.nodes.size(), [&view, selection](std::size_t i, std::string& out) {
          const NodeView& node = *view.nodes[i];
          if (selection.has_meta(node) && selection.passes_filter(node, nullptr))
            write_node(*node.node, selection.datacenter(), next_item(out));
        }));
  });
}

Sent get_node(Exchange& exchange) {
  const Selection selection(exchange, FilterShape::kNodeService);
  return exchange.query({QueryKind::kNode, exchange.stored_node_name(exchange.subject())},
                        [&exchange, selection](const CatalogView& view) {
                          if (view.nodes.empty()) return exchange.send_json("null");
                          Listing listing = services_by_id(view, selection);
                          listing.start = R"({"Node":)";
                          write_node(*view.nodes.front()->node, exchange.datacenter(), listing.start);
                          listing.start += R"(,"Services":{)";
                          listing.end = "}}";
                          return exchange.send_listing(std::move(listing));
                        });
}

Sent get_service_health(Exchange& exchange) {
  return list_instances(exchange, FilterShape::kHealthEntry, write_health_entry);
}
Sent get_service_checks(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kService, exchange.subject()});
}
Sent get_node_checks(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kNode, exchange.stored_node_name(exchange.subject())});
}

Sent get_checks_by_state(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kChecks}, CheckFormat::kList, exchange.subject());
}

}  // namespace holdfast::rpc::consul
