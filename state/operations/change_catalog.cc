#include "state/operations/change_catalog.h"

#include <algorithm>
#include <set>

#include "base/instance_address.h"
#include "base/limits.h"
#include "state/access.h"
#include "state/operations/checks.h"
#include "state/operations/grant_lease.h"
#include "state/tables.h"

namespace holdfast::state {

namespace {

constexpr std::size_t kMaxNotesBytes = 4096;
constexpr std::size_t kMaxTargetBytes = 4096;
constexpr std::size_t kMaxTagBytes = 16 << 10;  // Traefik's routing rules are tags
constexpr std::size_t kMaxProbeHeaders = 32;

Result<void> check_texts(std::string_view what, const std::vector<std::string>& texts, std::size_t most,
                         std::size_t most_bytes) {
  Result<void> valid = check_count("the request", texts.size(), what, most);
  for (const std::string& text : texts) {
    if (valid) valid = check_text("one of the " + std::string(what), text, most_bytes);
  }
  return valid;
}

Result<void> check_pairs(const catalog::Metadata& pairs) {
  Result<void> valid = check_count("the request", pairs.size(), "metadata pairs", limits::kMaxMetadataPairs);
  for (const auto& [key, value] : pairs) {
    if (!valid) break;
    valid = first_error(check_name("a metadata key", key),
                        check_text("a metadata value", value, limits::kMaxMetadataBytes));
  }
  return valid;
}

Result<void> check_host(std::string_view address) {
  return first_error(check_address(address), check_instance_address(address));
}

/// Consul's clients also register URLs and socket paths. DNS and templates skip such instances.
Result<void> check_service_address(std::string address) {
  if (address.empty()) return {};
  const auto is_separator = [](char letter) {
    return std::string_view(":[]/,").find(letter) != std::string_view::npos;
  };
  std::replace_if(address.begin(), address.end(), is_separator, '-');
  return check_host(address);
}

Result<void> check_node_name(const std::string& name) {
  if (name.find('/') != std::string::npos)
    return fail(Errc::kInvalidArgument, "the node's name contains a slash; use letters, digits and hyphens");
  return check_name("the node's name", name);
}

Result<void> check_status(catalog::Health status, const std::string& output) {
  if (status > catalog::Health::kCritical)
    return fail(Errc::kInvalidArgument, "the status must be passing, warning or critical");
  return check_text("the check's output", output, catalog::kMaxOutputBytes);
}

Result<void> check_record(const catalog::Node& node) {
  return first_error(check_node_name(node.name), check_host(node.address),
                     check_text("the node's ID", node.id, limits::kMaxNameBytes), check_pairs(node.meta),
                     check_pairs(node.tagged_addresses));
}

Result<void> check_record(const catalog::Service& service, const std::string& node) {
  Result<void> valid = first_error(
      check_name("the service's name", service.name), check_name("the service's ID", service.id),
      check_name("the service's ID with the node's name", catalog::instance_id({node, service.id})),
      check_service_address(service.address),
      check_texts("tags", service.tags, limits::kMaxTags, kMaxTagBytes), check_pairs(service.meta),
      check_count("the service", service.tagged_addresses.size(), "tagged addresses", limits::kMaxTags));
  for (const auto& [tag, tagged] : service.tagged_addresses) {
    if (!valid) break;
    valid = first_error(check_name("the tag of an address", tag),
                        check_text("a tagged address", tagged.address, limits::kMaxAddressBytes));
  }
  return valid;
}

Result<void> check_record(const catalog::Check& check) {
  using Kind = catalog::Check::Kind;
  if (check.kind > Kind::kGrpc)
    return fail(Errc::kInvalidArgument, "this kind of check cannot be registered");
  if (check.kind != Kind::kManual && check.interval <= milliseconds(0))
    return fail(Errc::kInvalidArgument, "the check needs a positive TTL or interval");
  // The default ID of a check is longer than the ID of its service.
  return first_error(
      check.id.empty() ? check_name("the check's ID", check.id) : Result<void>(),
      check_text("the check's ID", check.id, 2 * limits::kMaxNameBytes),
      check_text("the check's name", check.name, 2 * limits::kMaxNameBytes),
      check_text("the service's ID", check.service_id, limits::kMaxNameBytes),
      check_text("the check's notes", check.notes, kMaxNotesBytes), check_status(check.status, check.output),
      check_text("the check's target", check.probe.target, kMaxTargetBytes),
      check_text("the client's address", check.probe.origin, limits::kMaxAddressBytes),
      check_text("the TLS server name", check.probe.server_name, limits::kMaxAddressBytes),
      check_texts("headers", check.probe.headers, kMaxProbeHeaders, limits::kMaxMetadataBytes));
}

Result<void> check_key(const catalog::Key& key) {
  return first_error(check_node_name(key.first), check_text("the ID", key.second, 2 * limits::kMaxNameBytes));
}

Result<void> check_edit(const catalog::Register& edit) {
  Result<void> valid =
      first_error(edit.node.address.empty() ? check_node_name(edit.node.name) : check_record(edit.node),
                  check_count("the registration", edit.service.size(), "services", 1),
                  check_count("the registration", edit.checks.size(), "checks", catalog::kMaxChecks));
  if (valid && !edit.service.empty()) valid = check_record(edit.service.front(), edit.node.name);
  std::set<std::string_view> ids;
  for (const catalog::Check& check : edit.checks) {
    if (valid) valid = check_record(check);
    if (valid && !ids.insert(check.id).second)
      return fail(Errc::kInvalidArgument, "two checks have the ID \"" + check.id + "\"; use unique IDs");
  }
  if (!valid) return valid;
  return check_size("the registration", memory_bytes(edit), limits::kMaxRequestBytes);
}

Result<void> check_edit(const catalog::Deregister& edit) {
  return first_error(check_key({edit.node, edit.service_id}), check_key({edit.node, edit.check_id}));
}

Result<void> check_edit(const catalog::ReportTtl& edit) {
  return first_error(check_key(edit.check), check_status(edit.status, edit.output));
}

Result<void> check_edit(const catalog::Maintain& edit) {
  return first_error(check_record(edit.node), check_key({edit.node.name, edit.service_id}),
                     check_text("the reason", edit.reason, kMaxNotesBytes));
}

Result<void> check_edit(const catalog::ReportProbes& edit) {
  Result<void> valid =
      check_count("the report", edit.results.size(), "results", catalog::ReportProbes::kMaxResults);
  for (const catalog::ProbeResult& result : edit.results) {
    if (valid) valid = first_error(check_key(result.check), check_status(result.status, result.output));
  }
  return valid;
}

/// The sessions that the edit can end by removing their node, or by changing or removing a check that
/// belongs to no service and that `user` does not own.
std::vector<LeaseId> sessions_at_risk(const catalog::Edit& edit, const catalog::CatalogTable& table,
                                      UserId user) {
  std::vector<LeaseId> sessions;
  const auto add = [&](const catalog::Key& key) {
    const catalog::Shared<catalog::Check> check = table.check(key);
    if (check && (!check->service_id.empty() || check->owner == user)) return;
    for (const LeaseId session : table.sessions_of(key)) sessions.push_back(session);
  };
  if (const auto* const registration = std::get_if<catalog::Register>(&edit)) {
    for (const catalog::Check& check : registration->checks) add({registration->node.name, check.id});
  } else if (const auto* const removal = std::get_if<catalog::Deregister>(&edit)) {
    if (removal->service_id.empty() || !removal->check_id.empty()) add({removal->node, removal->check_id});
  } else if (const auto* const report = std::get_if<catalog::ReportTtl>(&edit)) {
    if (report->status == catalog::Health::kCritical && table.check(report->check)) add(report->check);
  } else if (const auto* const maintenance = std::get_if<catalog::Maintain>(&edit)) {
    add({maintenance->node.name, catalog::maintenance_check_id(maintenance->service_id)});
  }
  return sessions;
}

/// A node's check also applies to the services that are registered there later. An agent reaches only its own
/// node, but a direct registration can name the node of any host.
bool adds_check_to_any_node(const catalog::Edit& edit, const Tables& tables) {
  const auto* const registration = std::get_if<catalog::Register>(&edit);
  if (registration == nullptr || registration->node.has_agent) return false;
  const auto node = tables.catalog.node(registration->node.name);
  return std::ranges::any_of(registration->checks, [&](const catalog::Check& check) {
    // The editor ignores an agent's own check if a tool writes it back.
    const bool is_ignored =
        tables.feature_level >= level::kSharedCatalog && node && node->has_agent &&
        check.id == catalog::kAgentCheckId && check.kind == catalog::Check::Kind::kManual &&
        check.status == catalog::Health::kPassing && !tables.catalog.check({node->name, check.id});
    return check.service_id.empty() && !is_ignored;
  });
}

/// Ending the maintenance of a node is idempotent, also for a user who could not start it.
bool ends_no_maintenance(const catalog::Edit& edit, const Tables& tables) {
  const auto* const maintenance = std::get_if<catalog::Maintain>(&edit);
  return tables.feature_level >= level::kSharedCatalog && maintenance != nullptr &&
         !maintenance->is_enabled && maintenance->service_id.empty() &&
         tables.catalog.shared_with(maintenance->node.name).empty() &&
         !tables.catalog.check({maintenance->node.name, catalog::maintenance_check_id("")});
}

Result<void> check_permissions(const catalog::Edit& edit, const Tables& tables) {
  // Without an author, this is a member's own command: an anonymous client was rejected earlier.
  if (tables.auth.mode() != auth::Mode::kOn || !tables.author || ends_no_maintenance(edit, tables)) return {};
  Uses uses;
  if (adds_check_to_any_node(edit, tables)) uses.names(Use::How::kWrite, Use::What::kServices, "");
  for (const std::string& service : catalog::services_changed_by(edit, tables.catalog, tables.author))
    uses.names(Use::How::kWrite, Use::What::kServices, service);
  for (const LeaseId session : sessions_at_risk(edit, tables.catalog, tables.author))
    uses.lease(Use::How::kWrite, session);
  return check_access(tables, tables.author, uses.found);
}

/// A session can add its node to the catalog. It is useful only to a user who may write keys or services.
Result<void> check_may_add_node(const CreateSession& create, const Tables& tables) {
  if (tables.auth.mode() != auth::Mode::kOn || !tables.author || tables.catalog.node(create.session.node))
    return {};
  Uses uses;
  uses.any_of(Use::How::kWrite, Use::What::kServices);
  if (has_access(tables, tables.author, uses.found.front())) return {};
  uses.found.front().what = Use::What::kKeys;
  return check_access(tables, tables.author, uses.found);
}

}  // namespace

std::size_t memory_bytes(const catalog::Register& registration) {
  std::size_t bytes = catalog::memory_bytes(registration.node);
  // The registry has a second copy of the service.
  for (const catalog::Service& service : registration.service) bytes += 2 * catalog::memory_bytes(service);
  for (const catalog::Check& check : registration.checks) bytes += catalog::memory_bytes(check);
  return bytes;
}

Result<void> OperationTraits<ChangeCatalog>::validate(const ChangeCatalog& change) {
  return std::visit([](const auto& edit) { return check_edit(edit); }, change.edit);
}

Reply OperationTraits<ChangeCatalog>::apply(const ChangeCatalog& change, Tables& tables) {
  if (Result<void> allowed = check_permissions(change.edit, tables); !allowed) return fail(allowed.error());
  const Result<void> done =
      std::visit([&tables](const auto& edit) { return tables.catalog_editor().apply(edit); }, change.edit);
  if (!done) return fail(done.error());
  return Done{tables.left_at()};
}

Result<void> OperationTraits<CreateSession>::validate(const CreateSession& create) {
  const catalog::Session& session = create.session;
  if (session.lock_delay.count() < 0) return fail(Errc::kInvalidArgument, "the lock delay is negative");
  return first_error(
      OperationTraits<GrantLease>::validate({create.lease_ttl}), check_node_name(session.node),
      check_text("the session's name", session.name, limits::kMaxNameBytes),
      check_text("the session's TTL", session.ttl, limits::kMaxNameBytes),
      check_texts("checks", session.node_checks, catalog::kMaxChecks, 2 * limits::kMaxNameBytes),
      check_texts("checks", session.service_checks, catalog::kMaxChecks, 2 * limits::kMaxNameBytes),
      create.agent_address.empty() ? Result<void>() : check_host(create.agent_address));
}

Reply OperationTraits<CreateSession>::apply(const CreateSession& create, Tables& tables) {
  if (Result<void> allowed = check_may_add_node(create, tables); !allowed) return fail(allowed.error());
  const LeaseId id = tables.new_lease_id();
  if (Result<void> added = tables.catalog_editor().add_session(id, create.session, create.agent_address);
      !added)
    return fail(added.error());
  tables.leases.grant(id, create.lease_ttl, false,
                      tables.auth.mode() == auth::Mode::kOff ? UserId() : tables.author);
  return LeaseGranted{id, create.lease_ttl};
}

}  // namespace holdfast::state
