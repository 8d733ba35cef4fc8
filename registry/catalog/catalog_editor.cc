#include "registry/catalog/catalog_editor.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/seeded_bug.h"
#include "base/text.h"

namespace holdfast::catalog {

namespace {

std::unexpected<Error> unknown_service(const std::string& id) {
  return fail(Errc::kInstanceNotFound, "Unknown service ID \"" + id + "\"");
}

std::unexpected<Error> only_elsewhere(const std::string& what, const Key& key) {
  return fail(Errc::kInstanceNotFound,
              "Unknown " + what + " ID \"" + key.second + "\" on node " + key.first +
                  ". Another node has this ID; deregister it from that host, or name its node in "
                  "/v1/catalog/deregister");
}

std::unexpected<Error> unknown_node(const std::string& name) {
  return fail(Errc::kInstanceNotFound,
              "Missing node registration for \"" + name +
                  "\"; /v1/catalog/nodes lists the nodes, and a client's node is named after its address");
}

/// Keeps the last report's output, as Consul does.
std::string expired_output(const std::string& last) {
  constexpr std::size_t kSpareBytes = 64;
  if (last.empty()) return "TTL expired";
  return "TTL expired (last output before timeout follows): " +
         abbreviated(last, kMaxOutputBytes - kSpareBytes);
}

bool mentions(const Register& registration, const std::string& check_id) {
  return std::any_of(registration.checks.begin(), registration.checks.end(),
                     [&](const Check& check) { return check.id == check_id; });
}

}  // namespace

Node merged_node(const Node& given, const Node* present) {
  if (present == nullptr) return given;
  if (given.address.empty()) return *present;
  // An agent keeps the other fields of a direct registration, but not its address: that would let anybody
  // redirect the services that a host registers later.
  Node next = given.has_agent && present->is_permanent ? *present : given;
  next.address = given.address;
  next.has_agent = given.has_agent || present->has_agent;
  next.revisions = present->revisions;
  return next;
}

// --- Registration

Result<void> CatalogEditor::check_registration(const Register& registration) const {
  const std::string& node = registration.node.name;
  if (registration.node.address.empty() && !table_.node(node)) return unknown_node(node);
  const Service* const service = registration.service.empty() ? nullptr : &registration.service.front();
  const Shared<Service> old = service != nullptr ? table_.service({node, service->id}) : nullptr;
  if (old && registration.node.has_agent) {
    const registry::Instance* const instance = registry_.find(old->name, instance_id({node, old->id}));
    const std::string& address = service->address.empty() ? registration.node.address : service->address;
    const bool moves =
        instance != nullptr && old->address != service->address && instance->address != address;
    if (moves && instance->health == Health::kPassing) {
      return fail(Errc::kNotHolder,
                  "service ID \"" + old->id + "\" on node " + node + " is passing at " + instance->address +
                      ", so it was not replaced by " + address +
                      ". Deregister it first, or use unique IDs. If clients connect through "
                      "a proxy, start holdfastd with --trusted-proxies");
    }
  }
  // A copy would have no lease and no running check, so it would pass after the instance has died.
  const registry::Instance* const native = service != nullptr && !old && at_.has_shared_catalog
                                               ? registry_.find(service->name, service->id)
                                               : nullptr;
  if (native != nullptr && !registration.node.has_agent && native->address == service->address &&
      native->port == service->port && !table_.service_of(service->name, service->id)) {
    return fail(Errc::kInvalidArgument, "instance \"" + service->id + "\" of service \"" + service->name +
                                            "\" was registered through Holdfast's API; change it there");
  }
  std::map<std::string, std::size_t> counts;  // by service ID
  for (const Check& check : registration.checks) {
    const bool is_of_new = service != nullptr && check.service_id == service->id;
    if (!is_of_new && !check.service_id.empty() && !table_.service({node, check.service_id}))
      return unknown_service(check.service_id);
    const auto [count, is_first] = counts.try_emplace(check.service_id, 0);
    if (is_first && !(is_of_new && registration.replaces_checks)) {
      for (const Shared<Check>& kept : table_.checks_of({node, check.service_id})) {
        if (kept->kind != Check::Kind::kMaintenance && !mentions(registration, kept->id)) ++count->second;
      }
    }
    if (++count->second > kMaxChecks) {
      return fail(Errc::kLimitExceeded, "a service or a node can have at most " + std::to_string(kMaxChecks) +
                                            " checks; deregister some of them");
    }
  }
  return {};
}

Result<void> CatalogEditor::apply(const Register& registration) {
  if (const std::optional<Key> record = shared_record(registration)) return merge(registration, *record);
  if (Result<void> valid = check_registration(registration); !valid) return valid;
  for (const Service& service : registration.service) stop_sharing({registration.node.name, service.id});
  put_registration(registration);
  return {};
}

void CatalogEditor::put_registration(const Register& registration) {
  const std::string& node = registration.node.name;
  put_node(registration.node);

  std::set<std::string> changed;  // service IDs
  std::string relisted;
  for (const Service& service : registration.service) {
    const Key key(node, service.id);
    const Shared<Service> old = table_.service(key);
    if (old && old->unlisted_since) relisted = service.id;
    if (put_service(key, service)) changed.insert(service.id);
    for (const Shared<Check>& check : table_.checks_of(key)) {
      if (mentions(registration, check->id) || is_host_maintenance(*check)) continue;
      if (registration.replaces_checks) {
        write_check({node, check->id}, std::nullopt);
        changed.insert(service.id);
      } else if (!relisted.empty()) {
        put_check(node, *check, true);
      }
    }
  }
  for (const Check& check : registration.checks) {
    const Shared<Check> old = table_.check({node, check.id});
    if (!put_check(node, check, !relisted.empty() && check.service_id == relisted)) continue;
    changed.insert(check.service_id);
    if (old) changed.insert(old->service_id);
  }
  for (const std::string& id : changed) refresh({node, id});
  for (const Service& service : registration.service) {
    if (changed.contains(service.id))
      take_address(service.address.empty() ? table_.node(node)->address : service.address, service.port,
                   {node, service.id});
  }
  remove_node_if_empty(node);
}

void CatalogEditor::put_node(const Node& given) {
  const Shared<Node> present = table_.node(given.name);
  Node next = merged_node(given, present.get());
  if (present && next == *present) return;
  next.revisions = {present ? present->revisions.created : at_.revision, at_.revision};
  table_.set_node(given.name, std::make_shared<const Node>(std::move(next)));
  touch(Topic::kNodes);
  touch(Topic::kChecks);
  refresh({given.name, ""});
}

bool CatalogEditor::put_service(const Key& key, Service next) {
  Shared<Service> old = table_.service(key);
  if (old && (old->name != next.name || old->address != next.address || next.port == 0)) {
    set_other_nodes(key, {});  // they have registered another instance
    old = table_.service(key);
  }
  next.other_nodes = old ? old->other_nodes : std::vector<std::string>();
  next.unlisted_since.reset();
  next.revisions = old ? old->revisions : Revisions{at_.revision, at_.revision};
  if (old && next == *old) return false;
  if (old && old->name != next.name) remove_mirror(key, *old);
  next.revisions.modified = at_.revision;
  table_.set_service(key, std::make_shared<const Service>(std::move(next)));
  if (old && table_.failing(old->name) != nullptr) settle(old->name);
  touch(Topic::kServiceNames);
  touch(Topic::kChecks);  // a check is shown with its service's name and tags
  return true;
}

/// `starts_over`: the service was unlisted, so the times that lead to unlisting start again.
bool CatalogEditor::put_check(const std::string& node, Check next, bool starts_over) {
  const Key key(node, next.id);
  const Shared<Check> old = table_.check(key);
  if (!at_.has_shared_catalog) {
    next.probe.warnings = 0;
    next.probe.ignores_redirects = false;
  } else if (next.kind == Check::Kind::kManual) {
    // A tool has written back a check that it has read. That must neither stop nor renew the check.
    if (old && old->kind != Check::Kind::kManual) return starts_over && put_check(node, *old, true);
    if (next.id == kAgentCheckId && next.status == Health::kPassing && !old && table_.node(node)->has_agent)
      return false;
  }
  keep_origin(key, next);
  next.owner = owner_of(next, old.get());
  next.grace = {};
  const bool is_same_check = old && old->kind == next.kind && old->service_id == next.service_id;
  if (is_same_check && next.kind != Check::Kind::kManual) {
    next.status = old->status;
    next.output = old->output;
  }
  const bool continues = is_same_check && !starts_over && old->status == next.status;
  next.reported = next.kind == Check::Kind::kTtl ? at_.time : ClusterTime(0);
  next.critical_since = continues ? old->critical_since : at_.time;
  // The registration restarts a TTL, so that check is not silent.
  const bool is_same_probe = continues && next.is_probe() && old->probe == next.probe;
  next.unreachable_at = is_same_probe ? old->unreachable_at : std::nullopt;
  if (continues) {
    next.revisions = old->revisions;
    Check renewed = *old;
    renewed.reported = next.reported;
    renewed.grace = next.grace;
    renewed.owner = next.owner;
    if (next == renewed) {
      if (next != *old) table_.set_check(key, std::make_shared<const Check>(std::move(next)));
      return false;
    }
  }
  write_check(key, std::move(next));
  return true;
}

// --- Checks

/// A check from before authentication was enabled belongs to the first user who registers or reports it.
UserId CatalogEditor::owner_of(const Check& check, const Check* old) const {
  if (!at_.has_shared_catalog || !check.service_id.empty()) return {};
  return old != nullptr && old->owner ? old->owner : at_.author;
}

void CatalogEditor::write_check(const Key& key, std::optional<Check> next) {
  const bool ends_sessions = !next || next->status == Health::kCritical;
  if (ends_sessions && !HOLDFAST_SEEDED_BUG(session_outlives_its_check))
    end_sessions(dependent_sessions(key));
  touch(Topic::kChecks);
  if (!next) return table_.set_check(key, nullptr);
  const Shared<Check> old = table_.check(key);
  next->revisions = {old ? old->revisions.created : at_.revision, at_.revision};
  table_.set_check(key, std::make_shared<const Check>(*std::move(next)));
}

void CatalogEditor::set_status(const Key& key, Check next, Health status) {
  if (next.status != status) next.critical_since = at_.time;
  next.status = status;
  const Key service(key.first, next.service_id);
  write_check(key, std::move(next));
  refresh(service);
}

Result<void> CatalogEditor::apply(const ReportTtl& report) {
  const Key key = table_.stored_check_key(report.check);
  const Shared<Check> check = table_.check(key);
  if (!check) return fail(Errc::kInstanceNotFound, "Unknown check ID \"" + report.check.second + "\"");
  if (check->kind != Check::Kind::kTtl)
    return fail(Errc::kNotHolder, "CheckID \"" + check->id + "\" does not have associated TTL");
  Check next = *check;
  next.owner = owner_of(next, check.get());
  next.reported = at_.time;
  next.grace = {};
  next.output = report.output;
  next.unreachable_at.reset();
  if (report.status == check->status && !check->unreachable_at) {
    // A heartbeat takes no revision, so that it wakes no query.
    table_.set_check(key, std::make_shared<const Check>(std::move(next)));
  } else {
    set_status(key, std::move(next), report.status);
  }
  return {};
}

Result<void> CatalogEditor::apply(const ReportProbes& report) {
  for (const ProbeResult& result : report.results) {
    const Shared<Check> check = table_.check(result.check);
    if (!check || !check->is_probe() || check->revisions.modified != result.modified) continue;
    Check next = *check;
    next.output = result.output;
    if (result.status != Health::kCritical || result.unlist_after <= milliseconds(0)) {
      next.unreachable_at.reset();
    } else if (!next.unreachable_at) {
      next.unreachable_at = time_after(at_.time, result.unlist_after);
    }
    if (next != *check || result.status != check->status)
      set_status(result.check, std::move(next), result.status);
  }
  return {};
}

Result<void> CatalogEditor::apply(const Maintain& maintenance) {
  const std::string& service_id = maintenance.service_id;
  const std::string node = table_.stored_service_key({maintenance.node.name, service_id}).first;
  const bool is_of_node = service_id.empty();
  if (!is_of_node && !table_.service({node, service_id})) return unknown_service(service_id);
  Check check{.id = maintenance_check_id(service_id),
              .name = is_of_node ? "Node Maintenance Mode" : "Service Maintenance Mode",
              .service_id = service_id,
              .kind = Check::Kind::kMaintenance,
              .notes = maintenance.reason};
  const Shared<Check> old = table_.check({node, check.id});
  if (at_.has_shared_catalog && !is_of_node && !old && !maintenance.is_enabled) {
    const registry::InstanceKey instance(table_.service({node, service_id})->name,
                                         instance_id({node, service_id}));
    if (registry_.marks().flags().contains(instance)) {
      return fail(Errc::kNotHolder,
                  "an operator started this maintenance; end it with: holdfast maintenance " +
                      instance.first + " " + instance.second + " off");
    }
  }
  if (old && (!maintenance.is_enabled || old->service_id != service_id)) remove_check({node, check.id});
  if (maintenance.is_enabled) {
    if (!table_.node(node)) put_node(maintenance.node);
    if (put_check(node, std::move(check), false)) refresh({node, service_id});
  }
  if (is_of_node) {
    for (const Key& shared : table_.shared_with(node)) follow_host_maintenance(shared);
  }
  remove_node_if_empty(node);
  return {};
}

void CatalogEditor::clear_maintenance(const Key& service) {
  // The registry has cleared its flag, unless the instance was not in maintenance.
  if (instance_changes_.empty()) return;
  remove_check({service.first, maintenance_check_id(service.second)});
  refresh(service);
}

void CatalogEditor::expire(std::size_t most, ClusterTime outage_end) {
  for (; most > 0 && table_.next_deadline() != nullptr; --most) {
    const auto [time, due, key] = *table_.next_deadline();
    if (time > at_.time) return;
    if (due == CatalogTable::Due::kDeletion) {
      remove_service(key);
      remove_node_if_empty(key.first);
      continue;
    }
    Check check = *table_.check(key);
    const milliseconds grace = std::min(outage_end - check.reported, check.interval);
    if (due == CatalogTable::Due::kTtlExpiry && grace > check.grace &&
        time_after(time_after(check.reported, check.interval), grace) > at_.time) {
      check.grace = grace;
      table_.set_check(key, std::make_shared<const Check>(std::move(check)));
    } else if (due == CatalogTable::Due::kTtlExpiry) {
      check.output = expired_output(check.output);
      set_status(key, std::move(check), Health::kCritical);
    } else {
      set_unlisted({key.first, check.service_id}, true);
      refresh({key.first, check.service_id});
    }
  }
}

void CatalogEditor::mark_silent(std::size_t most, milliseconds unlist_after) {
  for (; most > 0 && !table_.awaited_reports().empty(); --most) {
    const auto [time, key] = *table_.awaited_reports().begin();
    if (time > at_.time) return;
    Check check = *table_.check(key);
    check.unreachable_at = time_after(at_.time, unlist_after);
    set_status(key, std::move(check), Health::kCritical);
  }
}

// --- Removal

Result<void> CatalogEditor::apply(const Deregister& removal) {
  const Key check = table_.stored_check_key({removal.node, removal.check_id});
  const Key service = table_.stored_service_key({removal.node, removal.service_id});
  if (const Shared<Check> found = table_.check(check); found && is_host_maintenance(*found))
    return fail(Errc::kNotHolder,
                "check \"" + found->id + "\" is the maintenance of the instance's host; end it there");
  if (at_.has_shared_catalog && removal.is_from_agent) {
    if (!table_.check(check) && table_.has_check_id(check.second)) return only_elsewhere("check", check);
    const Shared<Service> found = table_.service(service);
    if (!found && table_.has_service_id(service.second)) return only_elsewhere("service", service);
    for (const Key& copy : found ? table_.copies_of(*found) : std::vector<Key>()) {
      remove_service(copy);
      remove_node_if_empty(copy.first);
    }
  }
  const Key maintenance(removal.node, maintenance_check_id(""));
  const bool was_in_maintenance = table_.check(maintenance) != nullptr;
  if (!check.second.empty()) remove_check(check);
  if (!service.second.empty()) remove_service(service);
  remove_node_if_empty(service.first);
  if (removal.check_id.empty() && removal.service_id.empty()) remove_node(removal.node);
  if (was_in_maintenance && !table_.check(maintenance)) {
    for (const Key& shared : table_.shared_with(removal.node)) follow_host_maintenance(shared);
  }
  remove_node_if_empty(removal.node);
  return {};
}

void CatalogEditor::remove_check(const Key& key) {
  const Shared<Check> check = table_.check(key);
  if (!check) return;
  write_check(key, std::nullopt);
  refresh({key.first, check->service_id});
}

void CatalogEditor::remove_service(const Key& key) {
  const Shared<Service> service = table_.service(key);
  if (!service) return;
  for (const Shared<Check>& check : table_.checks_of(key)) write_check({key.first, check->id}, std::nullopt);
  table_.set_service(key, nullptr);
  remove_mirror(key, *service);
  if (!service->other_nodes.empty()) touch(Topic::kDepartures);
  touch(Topic::kServiceNames);
  touch(Topic::kNode, key.first);
}

void CatalogEditor::remove_node(const std::string& name) {
  if (!table_.node(name)) return;
  for (const Shared<Service>& service : table_.services_on(name)) remove_service({name, service->id});
  for (const Shared<Check>& check : table_.checks_of({name, ""}))
    write_check({name, check->id}, std::nullopt);
  end_sessions(table_.sessions_of({name, ""}));
  table_.set_node(name, nullptr);
  for (const Topic topic : {Topic::kNodes, Topic::kChecks, Topic::kDepartures}) touch(topic);
  touch(Topic::kNode, name);
  table_.rows().indexes.erase(topic_key(Topic::kNode, name));
}

void CatalogEditor::remove_node_if_empty(const std::string& name) {
  const Shared<Node> node = table_.node(name);
  if (node && !node->is_permanent && table_.is_empty_node(name)) remove_node(name);
}

/// Live services can share a port, and a service that has never passed may still be starting.
bool CatalogEditor::is_dead(const Key& key) const {
  const Shared<Service> service = table_.service(key);
  const registry::Instance* const mirror =
      service ? registry_.find(service->name, instance_id(key)) : nullptr;
  const auto responds = [](const Shared<Check>& check) {
    return check->is_probe() && !check->unreachable_at;
  };
  return mirror != nullptr && mirror->has_passed && std::ranges::none_of(table_.checks_of(key), responds);
}

void CatalogEditor::take_address(const std::string& address, std::uint16_t port, const Key& taker) {
  const auto remove = [this](const Key& key) {
    remove_service(key);
    remove_node_if_empty(key.first);
  };
  std::ranges::for_each(table_.unlisted_at(address, port), remove);
  if (!at_.replaces_unreachable) return;
  // The checks of a dead instance would pass on the responses of the new instance.
  for (const Key& key : table_.unreachable_at(address, port)) {
    if (key != taker && is_dead(key)) remove(key);
  }
}

// --- Sessions

Result<void> CatalogEditor::add_session(LeaseId id, Session session, const std::string& agent_address) {
  const Shared<Node> node = table_.node(session.node);
  if (!node && agent_address.empty()) return unknown_node(session.node);
  const bool has_agent = !agent_address.empty() || node->has_agent;
  for (const auto* const checks : {&session.node_checks, &session.service_checks}) {
    for (const std::string& check_id : *checks) {
      const Shared<Check> check = table_.check(table_.stored_check_key({session.node, check_id}));
      if (!check && !(has_agent && check_id == kAgentCheckId))
        return fail(Errc::kInstanceNotFound, "Missing check '" + check_id + "' registration");
      if (check && check->status == Health::kCritical)
        return fail(Errc::kInstanceNotFound, "Check '" + check_id + "' is in critical state");
    }
  }
  if (!node) put_node({.name = session.node, .address = agent_address, .has_agent = true});
  session.created = at_.revision;
  table_.set_session(id, std::make_shared<const Session>(std::move(session)));
  touch(Topic::kSessions);
  return {};
}

void CatalogEditor::end_session(LeaseId id, bool is_released) {
  touch(Topic::kSessions);
  if (!is_released) return;
  const std::string node = table_.session(id)->node;
  table_.set_session(id, nullptr);
  remove_node_if_empty(node);
}

void CatalogEditor::end_sessions(const std::vector<LeaseId>& sessions) {
  for (const LeaseId id : sessions) changes_.push_back({topic_key(Topic::kSessions), id});
}

}  // namespace holdfast::catalog
