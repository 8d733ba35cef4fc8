#include "rpc/catalog/query.h"

#include <algorithm>

#include "base/letter_case.h"
#include "node/watch/change_tracker.h"
#include "rpc/auth/gate.h"
#include "rpc/catalog/view_cache.h"
#include "rpc/catalog/views.h"

namespace holdfast::rpc {

namespace {

using catalog::Topic;

Revision key_index(const QueryCatalog& query, node::Node& node) {
  const config::KeyRange range = query.key_range();
  const node::ChangeTracker& changes = node.changes();
  const node::Subject subject{node::Subject::Kind::kKeys, &range};
  if (range.is_one_key()) return changes.last_change(subject);
  Revision index = changes.last_forgotten_deletion(range);
  const auto rest = node.machine().config().visit_rows(
      range, QueryCatalog::kMaxKeys,
      [&index](const config::Row& row) { index = std::max(index, row.now.revision()); });
  return rest ? changes.last_change(subject) : index;
}

Revision service_index(const std::string& name, const state::Machine& machine) {
  const std::vector<std::string> spellings = machine.registry().spellings(name);
  // The stored index covers only the changes that no instance's revision shows.
  Revision index = machine.catalog().index(Topic::kService, lower_case(name));
  if (spellings.empty()) return std::max(index, machine.catalog().index(Topic::kEmptyServices));
  for (const std::string& spelling : spellings) {
    for (const registry::Instance* const instance : machine.registry().resolve(spelling, {}))
      index = std::max(index, instance->mod_revision);
  }
  return index;
}

Revision node_index(const QueryCatalog& query, const state::Machine& machine) {
  const catalog::CatalogTable& table = machine.catalog();
  Revision index = std::max(table.index(Topic::kNode, query.name), table.index(Topic::kDepartures));
  const auto add = [&index](const registry::Instance* instance) {
    if (instance != nullptr) index = std::max(index, instance->mod_revision);
  };
  for (const auto& service : table.services_on(query.name))
    add(machine.registry().find(service->name, catalog::instance_id({query.name, service->id})));
  if (query.kind == QueryCatalog::Kind::kAgent) {
    for (const catalog::Key& key : table.shared_with(query.name))
      index = std::max(index, table.index(Topic::kNode, key.first));
  }
  if (query.kind == QueryCatalog::Kind::kAgent ||
      machine.registry().all().size() == table.rows().services.all().size())
    return index;
  for (const auto& [key, instance] : machine.registry().all()) {
    if (instance.mod_revision > index && node_name_of(instance.address) == query.name) add(&instance);
  }
  return index;
}

/// Before the catalog's first change, no indexes are stored, so that other writes do not pay for them.
Revision estimated_index(const QueryCatalog& query, node::Node& node) {
  if (query.kind == QueryCatalog::Kind::kSessions) return {};
  const auto last_change = [&node](std::string_view service) {
    return node.changes().last_change({node::Subject::Kind::kServices, nullptr, service});
  };
  const std::vector<std::string> spellings = node.machine().registry().spellings(query.name);
  const bool has_one_name =
      query.kind == QueryCatalog::Kind::kService && spellings == std::vector{query.name};
  return last_change(has_one_name ? query.name : "");
}

Revision index_of(const QueryCatalog& query, node::Node& node) {
  using enum QueryCatalog::Kind;
  if (query.reads_keys()) return key_index(query, node);
  if (query.kind == kNothing) return {};
  const state::Machine& machine = node.machine();
  const Revision start = machine.catalog().index(Topic::kStart);
  if (!start) return estimated_index(query, node);
  if (query.kind == kService) return std::max(start, service_index(query.name, machine));
  if (query.kind == kNode || query.kind == kAgent) return std::max(start, node_index(query, machine));
  // This view also contains the services, and the removal of a service without checks changes no check.
  if (query.kind == kChecks)
    return std::max(
        {start, machine.catalog().index(Topic::kChecks), machine.catalog().index(Topic::kServiceNames)});
  return std::max(start, machine.catalog().index(static_cast<Topic>(query.topic().front())));
}

bool is_worth_sharing(const QueryCatalog& query) {
  if (query.reads_keys()) return query.is_blocking;
  return !query.session;
}

}  // namespace

std::string node_name_of(std::string_view address) {
  std::string name(address);
  const auto is_other = [](unsigned char letter) { return std::isalnum(letter) == 0; };
  std::replace_if(name.begin(), name.end(), is_other, '-');
  return name;
}

std::string QueryCatalog::topic() const {
  switch (kind) {
    case Kind::kService:
      return catalog::topic_key(Topic::kService, lower_case(name));
    case Kind::kNode:
    case Kind::kAgent:
      return catalog::topic_key(Topic::kNode, name);
    case Kind::kNothing:
      return catalog::topic_key(Topic::kStart);
    case Kind::kChecks:
      return catalog::topic_key(Topic::kChecks);
    case Kind::kNodes:
      return catalog::topic_key(Topic::kNodes);
    case Kind::kSessions:
      return catalog::topic_key(Topic::kSessions);
    default:
      return catalog::topic_key(Topic::kServiceNames);
  }
}

/// A read of a service, or of a range without readable names, is rejected, so that a missing permission is
/// not an empty list.
void QueryCatalog::add_uses(Uses& uses) const {
  if (kind == Kind::kKey) return uses.keys(How::kRead, key_range());
  if (reads_keys()) return uses.any_of(How::kRead, What::kKeys, key_range());
  if (kind == Kind::kService) return uses.names(How::kRead, What::kServices, name);
  uses.login();
}

node::Subject QueryCatalog::waits_for(SubjectStorage& storage) const {
  if (reads_keys()) return storage.keys(key_range());
  return {node::Subject::Kind::kCatalog, nullptr, storage.name = topic()};
}

Result<CatalogAnswer> QueryCatalog::read(node::Node& node, const Gate& gate, ViewCache& views,
                                         UserId user) const {
  const state::Machine& machine = node.machine();
  ViewCache::Entry unshared;
  // The users who may read all keys of a range share its view.
  const bool is_filtered =
      !reads_keys() ||
      (machine.auth().mode() == auth::Mode::kOn &&
       !state::has_access(machine.tables(), user, {Use::How::kRead, Use::What::kKeys, key_range()}));
  ViewCache::Entry& entry =
      is_worth_sharing(*this) ? views[{kind, name, separator, is_filtered ? user : UserId()}] : unshared;
  const Revision index = entry.view && entry.revision == machine.revision()
                             ? entry.index
                             : std::max(index_of(*this, node), Revision(1));
  const bool shows_outputs =
      kind == Kind::kService || kind == Kind::kChecks || kind == Kind::kNode || kind == Kind::kAgent;
  const bool has_old_outputs = shows_outputs && entry.check_changes != machine.catalog().check_changes();
  if (!entry.view || entry.index != index || entry.auth_revision != machine.auth().revision() ||
      (has_old_outputs && !is_blocking)) {
    const Right::Kind names = reads_keys() ? Right::Kind::kKeys : Right::Kind::kServices;
    Result<CatalogView> view =
        build_view(*this, node, is_filtered ? gate.readable(user, names) : auth::NameRanges::all());
    if (!view) return fail(std::move(view).error());
    entry = {std::make_shared<const CatalogView>(*std::move(view)),
             index,
             {},
             machine.catalog().check_changes(),
             machine.auth().revision()};
  }
  entry.revision = machine.revision();
  return CatalogAnswer{entry.view, machine.revision(), index, node.freshness().leaderless};
}

}  // namespace holdfast::rpc
