/// The part of CatalogEditor that keeps the registry and the indexes in step with the catalog.

#include <algorithm>

#include "base/letter_case.h"
#include "base/seeded_bug.h"
#include "base/text.h"
#include "registry/catalog/catalog_editor.h"

namespace holdfast::catalog {

namespace {

constexpr std::size_t kMaxNoteBytes = 256;

bool keeps_unlisted(const Shared<Check>& check) {
  return check->status == Health::kCritical && check->kind != Check::Kind::kManual &&
         (check->deregister_after > milliseconds(0) || check->unreachable_at);
}

void add_health(const Check& check, registry::Instance& instance) {
  if (check.kind == Check::Kind::kMaintenance) {
    instance.maintenance = true;
  } else if (check.status > instance.health) {
    instance.health = check.status;
    instance.note = abbreviated(check.output.empty() ? check.name : check.output, kMaxNoteBytes);
  }
}

}  // namespace

void CatalogEditor::raise_index(Topic topic, std::string_view name) {
  table_.rows().indexes.put(topic_key(topic, name), at_.revision);
}

void CatalogEditor::touch(Topic topic, std::string_view name) {
  if (table_.rows().indexes.all().empty()) raise_index(Topic::kStart);
  if (table_.index(topic, name) == at_.revision) return;
  raise_index(topic, name);
  changes_.push_back({topic_key(topic, name)});
}

void CatalogEditor::refresh(const Key& service) {
  touch(Topic::kNode, service.first);
  if (service.second.empty()) {
    for (const Shared<Service>& each : table_.services_on(service.first))
      mirror({service.first, each->id}, *each);
    return;
  }
  if (table_.service(service)->unlisted_since && !HOLDFAST_SEEDED_BUG(unlisted_instance_stays_away)) {
    if (std::ranges::none_of(table_.checks_of(service), keeps_unlisted)) set_unlisted(service, false);
  }
  mirror(service, *table_.service(service));
}

void CatalogEditor::set_unlisted(const Key& key, bool is_unlisted) {
  Service next = *table_.service(key);
  next.unlisted_since = is_unlisted ? std::optional(at_.time) : std::nullopt;
  touch(Topic::kService, lower_case(next.name));
  touch(Topic::kServiceNames);
  touch(Topic::kChecks);
  table_.set_service(key, std::make_shared<const Service>(std::move(next)));
}

void CatalogEditor::mirror(const Key& key, const Service& service) {
  registry::Instance instance;
  instance.id = instance_id(key);
  instance.address = service.address.empty() ? table_.node(key.first)->address : service.address;
  instance.port = service.port;
  instance.tags = service.tags;
  std::erase(instance.tags, "");
  instance.metadata = service.meta;
  instance.strict_health = std::ranges::find(service.tags, kStrictHealthTag) != service.tags.end();
  for (const Key& owner : {key, Key(key.first, "")}) {
    for (const Shared<Check>& check : table_.checks_of(owner)) add_health(*check, instance);
  }
  // Zero would drain the instance, but it is also the default if a client sets only the passing weight.
  instance.weight =
      instance.health == Health::kWarning ? std::max(service.warning_weight, 1U) : service.passing_weight;

  const std::size_t first = instance_changes_.size();
  registry_.put(service.name, std::move(instance), at_, instance_changes_);
  settle(service.name);
  const CatalogTable::Failing* const failing = table_.failing(service.name);
  update_visibility(key, service, failing != nullptr && failing->fails_open);
  claim_changes(first);
  if (!service.unlisted_since || at_.has_shared_catalog) touch(Topic::kService, lower_case(service.name));
}

void CatalogEditor::remove_mirror(const Key& key, const Service& service) {
  const std::size_t first = instance_changes_.size();
  registry_.remove_as_owner({service.name, instance_id(key)}, at_, instance_changes_);
  claim_changes(first);
  touch(Topic::kService, lower_case(service.name));
  settle(service.name);
}

void CatalogEditor::update_visibility(const Key& key, const Service& service, bool fails_open) {
  const registry::InstanceKey instance(service.name, instance_id(key));
  const registry::Instance* const present = registry_.find(instance.first, instance.second);
  if (present == nullptr) return;
  const bool is_fallback = fails_open && present->has_passed && !present->strict_health;
  registry_.set_removed(instance, service.unlisted_since && !is_fallback, at_, instance_changes_);
}

void CatalogEditor::settle(const std::string& name) {
  const CatalogTable::Failing* const failing = table_.failing(name);
  if (failing == nullptr) return;
  const auto summary = registry_.summaries().find(name);
  table_.set_has_passing(name,
                         summary != registry_.summaries().end() && summary->second.passing_in_rotation > 0);
  const bool fails_open = registry_.health(name).routing() != Routing::kHealthy;
  if (fails_open == failing->fails_open) return;
  table_.set_fails_open(name, fails_open);
  const std::size_t first = instance_changes_.size();
  for (const Key& key : failing->unlisted) update_visibility(key, *table_.service(key), fails_open);
  claim_changes(first);
}

void CatalogEditor::claim_changes(std::size_t first) {
  for (std::size_t i = first; i < instance_changes_.size(); ++i) instance_changes_[i].is_of_catalog = true;
}

void CatalogEditor::follow_registry() {
  // settle() can append further changes.
  for (std::size_t i = 0; i < instance_changes_.size(); ++i) {  // NOLINT(modernize-loop-convert)
    const std::string service = instance_changes_[i].service;
    const bool is_removal = instance_changes_[i].removed;
    if (!instance_changes_[i].is_of_catalog) {
      raise_index(Topic::kChecks);
      if (is_removal || registry_.last_listed() == at_.revision) {
        raise_index(Topic::kServiceNames);
        raise_index(Topic::kNodes);
        raise_index(Topic::kDepartures);
      }
      if (is_removal) raise_index(Topic::kService, lower_case(service));
    }
    // mirror() settles before relisting an instance, so the catalog's own changes need this too.
    settle(service);
    if (is_removal && registry_.spellings(service).empty()) {
      table_.rows().indexes.erase(topic_key(Topic::kService, lower_case(service)));
      raise_index(Topic::kEmptyServices);
    }
  }
}

void CatalogEditor::finish_loading() {
  // The registry's rows already agree, so this sets only the flags.
  for (const auto& [name, failing] : table_.all_failing()) settle(name);
}

}  // namespace holdfast::catalog
