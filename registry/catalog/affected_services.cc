/// Finds the services that an edit of the catalog affects, for its permission check.

#include <set>

#include "registry/catalog/catalog_editor.h"

namespace holdfast::catalog {

namespace {

class AffectedServices {
 public:
  AffectedServices(const CatalogTable& table, UserId user) : table_(table), user_(user) {}

  void operator()(const Register& registration) {
    const std::string& node = registration.node.name;
    const Shared<Node> present = table_.node(node);
    if (present && merged_node(registration.node, present.get()) != *present) add_node(node);
    for (const Service& service : registration.service) add_service({node, service.id});
    for (const Check& check : registration.checks) {
      add_check({node, check.id});
      if (!check.service_id.empty()) {
        add_service({node, check.service_id});
      } else if (!is_own({node, check.id})) {
        add_node(node);
      }
    }
  }

  void operator()(const Deregister& removal) {
    if (!removal.check_id.empty()) add_check(table_.stored_check_key({removal.node, removal.check_id}));
    if (!removal.service_id.empty()) add_service({removal.node, removal.service_id});
    if (!removal.check_id.empty() || !removal.service_id.empty()) return;
    add_node(removal.node);
    for (const Shared<Check>& check : table_.checks_of({removal.node, ""})) {
      if (check->owner) add_check({removal.node, check->id});
    }
  }

  void operator()(const ReportTtl& report) { add_check(table_.stored_check_key(report.check)); }

  void operator()(const Maintain& maintenance) {
    const Key check(maintenance.node.name, maintenance_check_id(""));
    if (!maintenance.service_id.empty()) return add_service({check.first, maintenance.service_id});
    for (const Key& shared : table_.shared_with(check.first)) {
      const bool is_unchanged = is_own(check) && !maintenance.is_enabled;
      if (!is_unchanged && table_.service(shared)->address == maintenance.node.address) add_service(shared);
    }
    if (is_own(check)) return;
    add_node(check.first);
    if (const Shared<Check> old = table_.check(check); old && old->owner) add_check(check);
  }

  void operator()(const ReportProbes&) {}

  std::vector<std::string> names() const { return {names_.begin(), names_.end()}; }

 private:
  bool is_own(const Key& key) const {
    const Shared<Check> check = table_.check(key);
    return check && check->owner && check->owner == user_;
  }

  void add_service(const Key& key) {
    if (const Shared<Service> service = table_.service(table_.stored_service_key(key)))
      names_.insert(service->name);
  }

  /// Returns: false if the node has no services.
  bool add_node(const std::string& node) {
    const std::vector<Shared<Service>> services = table_.services_on(node);
    for (const Shared<Service>& service : services) names_.insert(service->name);
    return !services.empty();
  }

  /// Another user's check can be taken over by a user who may write all the services that it affects.
  /// Otherwise a check that its owner has abandoned would keep those services critical.
  void add_check(const Key& key) {
    const Shared<Check> check = table_.check(key);
    if (!check || is_own(key)) return;
    if (!check->service_id.empty()) return add_service({key.first, check->service_id});
    if (!add_node(key.first) && check->owner) names_.emplace();
  }

  const CatalogTable& table_;
  const UserId user_;
  std::set<std::string> names_;
};

}  // namespace

std::vector<std::string> services_changed_by(const Edit& edit, const CatalogTable& table, UserId user) {
  AffectedServices affected(table, user);
  std::visit(affected, edit);
  return affected.names();
}

}  // namespace holdfast::catalog
