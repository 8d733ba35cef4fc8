#include <algorithm>

#include "base/letter_case.h"
#include "base/text.h"
#include "rpc/consul/endpoints.h"
#include "rpc/consul/json_writer.h"
#include "rpc/consul/records_json.h"

namespace holdfast::rpc::consul {

namespace {

using QueryKind = QueryCatalog::Kind;

/// The parameters that select nodes and instances.
class Selection {
 public:
  explicit Selection(Exchange& exchange) : is_passing_only_(exchange.boolean("passing")) {
    for (const std::string& tag : exchange.texts("tag")) {
      if (!tag.empty()) tags_.push_back(lower_case(tag));
    }
    for (const std::string& pair : exchange.texts("node-meta")) {
      const std::size_t colon = std::min(pair.find(':'), pair.size());
      node_meta_.emplace_back(pair.substr(0, colon), pair.substr(std::min(colon + 1, pair.size())));
    }
  }

  bool selects_nodes() const { return !node_meta_.empty(); }

  bool matches(const NodeView& view) const {
    return std::ranges::all_of(node_meta_, [&meta = view.node->meta](const auto& pair) {
      const auto found = meta.find(pair.first);
      return found != meta.end() && found->second == pair.second;
    });
  }

  bool matches(const InstanceView& instance) const {
    const auto passes = [](const auto& check) { return check->status == catalog::Health::kPassing; };
    const auto has_tag = [&instance](const std::string& wanted) {
      return std::ranges::any_of(instance.service->tags,
                                 [&](const std::string& tag) { return lower_case(tag) == wanted; });
    };
    return matches(*instance.node) && std::ranges::all_of(tags_, has_tag) &&
           (!is_passing_only_ || (std::ranges::all_of(instance.checks, passes) &&
                                  std::ranges::all_of(instance.node->checks, passes)));
  }

 private:
  bool is_passing_only_;
  std::vector<std::string> tags_;
  std::vector<std::pair<std::string, std::string>> node_meta_;
};

Sent list_instances(Exchange& exchange, void (*write)(const InstanceView&, std::string&)) {
  return exchange.query(
      {QueryKind::kService, exchange.subject()},
      [&exchange, write, selection = Selection(exchange)](const CatalogView& view) {
        return exchange.send_listing(
            {view.instances.size(), [&view, write, selection](std::size_t i, std::string& out) {
               if (selection.matches(view.instances[i])) write(view.instances[i], next_item(out));
             }});
      });
}

enum class CheckFormat { kList, kById };

/// Lists the checks of the view's nodes, then those of its instances. `status`: "any" or a status.
Sent list_checks(Exchange& exchange, QueryCatalog query, CheckFormat format = CheckFormat::kList,
                 const std::string& status = "any") {
  const auto write = [format, status, selection = Selection(exchange)](const CatalogView& view, std::size_t i,
                                                                       std::string& out) {
    const InstanceView* const instance =
        i < view.nodes.size() ? nullptr : &view.instances[i - view.nodes.size()];
    const NodeView& node = instance != nullptr ? *instance->node : *view.nodes[i];
    if (!selection.matches(node)) return;
    for (const auto& check : instance != nullptr ? instance->checks : node.checks) {
      if (status != "any" && status != status_name(check->status)) continue;
      // An agent does not list the check of its own membership.
      if (format == CheckFormat::kById && check->id == catalog::kAgentCheckId) continue;
      next_item(out);
      if (format == CheckFormat::kById) {
        write_value(check->id, out);
        out += ':';
      }
      write_check(*check, *node.node, instance != nullptr ? instance->service.get() : nullptr, out);
    }
  };
  return exchange.query(std::move(query), [&exchange, format, write](const CatalogView& view) {
    const bool is_list = format == CheckFormat::kList;
    return exchange.send_listing({view.nodes.size() + view.instances.size(),
                                  [&view, write](std::size_t i, std::string& out) { write(view, i, out); },
                                  is_list ? "[" : "{", is_list ? "]" : "}"});
  });
}

/// An object with the view's services, by ID.
Listing services_by_id(const CatalogView& view) {
  const auto write = [&view](std::size_t i, std::string& out) {
    write_value(view.instances[i].service->id, next_item(out));
    write_service(*view.instances[i].service, out += ':');
  };
  return {view.instances.size(), write, "{", "}"};
}

/// Lists the services that have an instance on a selected node.
Sent list_selected_services(Exchange& exchange, const Selection& selection) {
  return exchange.query({QueryKind::kChecks}, [&exchange, selection](const CatalogView& view) {
    std::map<std::string, std::set<std::string>> services;
    for (const InstanceView& instance : view.instances) {
      const std::vector<std::string>& tags = instance.service->tags;
      if (selection.matches(*instance.node))
        services[instance.service->name].insert(tags.begin(), tags.end());
    }
    std::string text;
    {
      ObjectWriter object(text);
      for (const auto& [name, tags] : services) object.add(name, std::vector(tags.begin(), tags.end()));
    }
    return exchange.send_json(std::move(text));
  });
}

}  // namespace

Sent get_agent_services(Exchange& exchange) {
  return exchange.query(
      {QueryKind::kAgent, exchange.agent_node().name},
      [&exchange](const CatalogView& view) { return exchange.send_listing(services_by_id(view)); });
}

Sent get_agent_service(Exchange& exchange) {
  return exchange.query(
      {QueryKind::kAgent, exchange.agent_node().name}, [&exchange](const CatalogView& view) {
        for (const InstanceView& instance : view.instances) {
          if (instance.service->id != exchange.subject()) continue;
          std::string text;
          write_service(*instance.service, text);
          return exchange.send_json(std::move(text));
        }
        return exchange.send_text(404, "unknown service ID: " + abbreviated(exchange.subject()));
      });
}

Sent get_agent_checks(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kAgent, exchange.agent_node().name}, CheckFormat::kById);
}

Sent get_service_names(Exchange& exchange) {
  if (const Selection selection(exchange); selection.selects_nodes())
    return list_selected_services(exchange, selection);
  return exchange.query({QueryKind::kServiceNames}, [&exchange](const CatalogView& view) {
    const auto write = [&view](std::size_t i, std::string& out) {
      write_value(view.service_tags[i].first, next_item(out));
      write_value(view.service_tags[i].second, out += ':');
    };
    return exchange.send_listing({view.service_tags.size(), write, "{", "}"});
  });
}

Sent get_catalog_service(Exchange& exchange) { return list_instances(exchange, write_catalog_entry); }

Sent get_nodes(Exchange& exchange) {
  return exchange.query(
      {QueryKind::kNodes}, [&exchange, selection = Selection(exchange)](const CatalogView& view) {
        return exchange.send_listing({view.nodes.size(), [&view, selection](std::size_t i, std::string& out) {
                                        if (selection.matches(*view.nodes[i]))
                                          write_node(*view.nodes[i]->node, next_item(out));
                                      }});
      });
}

Sent get_node(Exchange& exchange) {
  return exchange.query({QueryKind::kNode, exchange.subject()}, [&exchange](const CatalogView& view) {
    if (view.nodes.empty()) return exchange.send_json("null");
    Listing listing = services_by_id(view);
    listing.start = R"({"Node":)";
    write_node(*view.nodes.front()->node, listing.start);
    listing.start += R"(,"Services":{)";
    listing.end = "}}";
    return exchange.send_listing(std::move(listing));
  });
}

Sent get_service_health(Exchange& exchange) { return list_instances(exchange, write_health_entry); }
Sent get_service_checks(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kService, exchange.subject()});
}
Sent get_node_checks(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kNode, exchange.subject()});
}

Sent get_checks_by_state(Exchange& exchange) {
  return list_checks(exchange, {QueryKind::kChecks}, CheckFormat::kList, exchange.subject());
}

}  // namespace holdfast::rpc::consul
