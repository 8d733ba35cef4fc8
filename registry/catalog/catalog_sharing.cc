/// The part of CatalogEditor that lists an instance once although several agents register it. The record
/// stays on the first agent's node, so its ID in the registry and the sessions that depend on it are kept.

#include <algorithm>

#include "base/ip_network.h"
#include "registry/catalog/catalog_editor.h"

namespace holdfast::catalog {

namespace {

/// Whether two agents have sent the same definition.
bool is_same_probe(const Check& stored, const Check& given) {
  Probe probe = given.probe;
  probe.origin = stored.probe.origin;
  probe.is_local = stored.probe.is_local;
  return stored.kind == given.kind && stored.probe == probe;
}

/// The ID of the only service that a registration concerns. Empty if there is none, or several.
std::string only_service_id(const Register& registration) {
  if (registration.service.empty() && registration.checks.empty()) return {};
  const std::string& id =
      registration.service.empty() ? registration.checks.front().service_id : registration.service.front().id;
  const auto is_of_service = [&id](const Check& check) { return check.service_id == id; };
  return std::ranges::all_of(registration.checks, is_of_service) ? id : std::string();
}

/// Whether a host that shares the instance gives it another port. Another address is another instance.
bool is_move(const Service& stored, const Register& registration) {
  const Service& given = registration.service.front();
  return given.name == stored.name && given.port != 0 && given.address == stored.address &&
         std::ranges::none_of(registration.checks, [](const Check& check) { return check.probe.is_local; });
}

/// The check through which the maintenance of an instance's own host applies to a record on another node.
Key host_maintenance_key(const Key& record) {
  return {record.first, maintenance_check_id("") + ":" + record.second};
}

}  // namespace

bool CatalogEditor::is_host_maintenance(const Check& check) const {
  return at_.has_shared_catalog && check.kind == Check::Kind::kMaintenance &&
         check.id != maintenance_check_id(check.service_id);
}

std::optional<Key> CatalogEditor::shared_record(const Register& registration) const {
  const Key own(registration.node.name, only_service_id(registration));
  if (!at_.has_shared_catalog || !registration.node.has_agent || own.second.empty()) return std::nullopt;
  Key record = table_.stored_service_key(own);
  if (!registration.service.empty()) {
    const std::vector<Key> copies = table_.copies_of(registration.service.front());
    const bool moves = record != own && copies.empty() && is_move(*table_.service(record), registration);
    if (!moves && (std::ranges::count(copies, record) == 0 || record == own))
      record = copies.empty() ? own : copies.front();
  }
  // A node keeps its own record while other state refers to that record.
  if (const Shared<Service> service = table_.service(own)) {
    const auto has_sessions = [&](const Shared<Check>& check) {
      return !dependent_sessions({own.first, check->id}).empty();
    };
    const registry::Instance* const instance = registry_.find(service->name, instance_id(own));
    if (std::ranges::any_of(table_.checks_of(own), has_sessions) ||
        (instance != nullptr && instance->maintenance) ||
        (!service->other_nodes.empty() &&
         table_.copies_of(*service) == table_.copies_of(*table_.service(record))))
      return std::nullopt;
  }
  if (record == own) return std::nullopt;
  const auto fits = [&](const Check& check) {
    const Shared<Check> old = table_.check({record.first, check.id});
    if (old && old->service_id != record.second) return false;
    // The member after which the record's node is named would call its own host instead of the caller's.
    return !check.probe.is_local || (old && is_same_probe(*old, check));
  };
  return std::ranges::all_of(registration.checks, fits) ? std::optional(record) : std::nullopt;
}

Result<void> CatalogEditor::merge(const Register& registration, const Key& record) {
  const Key own(registration.node.name, record.second);
  Register merged = registration;
  merged.node = *table_.node(record.first);
  if (Result<void> valid = check_registration(merged); !valid) return valid;
  if (table_.service(own)) {
    if (Result<void> valid = check_registration(registration); !valid) return valid;
    remove_service(own);
    remove_node_if_empty(own.first);
  }
  if (table_.stored_service_key(own) != record) {
    stop_sharing(own);
    std::vector<std::string> nodes = table_.service(record)->other_nodes;
    if (nodes.size() >= kMaxOtherNodes) {
      // A node exists while it has sessions, checks or services. The hosts of finished jobs have none.
      const auto idle =
          std::ranges::find_if(nodes, [this](const std::string& name) { return !table_.node(name); });
      nodes.erase(idle != nodes.end() ? idle : nodes.begin());
    }
    nodes.push_back(own.first);
    set_other_nodes(record, std::move(nodes));
  }
  put_registration(merged);
  follow_host_maintenance(record);
  return {};
}

void CatalogEditor::follow_host_maintenance(const Key& record) {
  const Shared<Service> service = table_.service(record);
  const Key key = host_maintenance_key(record);
  if (const Shared<Check> old = table_.check(key); !service || (old && !is_host_maintenance(*old))) return;
  for (const std::string& node : service->other_nodes) {
    const Shared<Check> source = table_.check({node, maintenance_check_id("")});
    if (!source || source->kind != Check::Kind::kMaintenance ||
        table_.node(node)->address != service->address)
      continue;
    const Check copy{.id = key.second,
                     .name = source->name,
                     .service_id = record.second,
                     .kind = Check::Kind::kMaintenance,
                     .notes = source->notes};
    if (put_check(key.first, copy, false)) refresh(record);
    return;
  }
  remove_check(key);
}

/// Members may call only the address that a check was registered from. A changed check therefore always gets
/// the caller's address. An unchanged check keeps its address, unless the instance's own host registers it.
void CatalogEditor::keep_origin(const Key& key, Check& next) const {
  const Shared<Check> old = table_.check(key);
  const Shared<Service> service = table_.service({key.first, next.service_id});
  if (!old || !service || service->other_nodes.empty() || !is_same_probe(*old, next)) return;
  const auto address = IpAddress::parse(service->address);
  if (next.probe.is_local || !address || address != IpAddress::parse(next.probe.origin))
    next.probe = old->probe;
}

void CatalogEditor::stop_sharing(const Key& own) {
  const Key record = table_.stored_service_key(own);
  if (record == own) return;
  std::vector<std::string> nodes = table_.service(record)->other_nodes;
  std::erase(nodes, own.first);
  set_other_nodes(record, std::move(nodes));
}

void CatalogEditor::set_other_nodes(const Key& key, std::vector<std::string> nodes) {
  Service next = *table_.service(key);
  if (next.other_nodes == nodes) return;
  for (const std::string& node : next.other_nodes) {
    if (std::ranges::count(nodes, node) > 0) continue;
    // These sessions could not be found when the check fails.
    for (const Shared<Check>& check : table_.checks_of(key)) {
      if (!table_.check({node, check->id})) end_sessions(table_.sessions_of({node, check->id}));
    }
  }
  next.other_nodes = std::move(nodes);
  table_.set_service(key, std::make_shared<const Service>(std::move(next)));
  settle(table_.service(key)->name);
  touch(Topic::kDepartures);
  follow_host_maintenance(key);
}

std::vector<LeaseId> CatalogEditor::dependent_sessions(const Key& key) const {
  std::vector<LeaseId> sessions = table_.sessions_of(key);
  const Shared<Check> check = table_.check(key);
  const Shared<Service> service = check ? table_.service({key.first, check->service_id}) : nullptr;
  if (!service) return sessions;
  for (const std::string& node : service->other_nodes) {
    if (table_.check({node, key.second})) continue;
    for (const LeaseId id : table_.sessions_of({node, key.second})) sessions.push_back(id);
  }
  return sessions;
}

}  // namespace holdfast::catalog
