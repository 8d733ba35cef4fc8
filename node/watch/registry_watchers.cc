#include "node/watch/registry_watchers.h"

#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

/// Until a watcher is `complete`, its last dirty key is a cursor: every listed instance after it is untold
/// too. So watchers that begin together do not each hold all keys. Requires: the old cursor is erased.
void set_cursor(auto& watcher, const std::set<registry::InstanceKey>& present,
                std::set<registry::InstanceKey>::const_iterator next) {
  if (next == present.end()) {
    watcher.complete = true;
  } else {
    watcher.dirty[*next].untold = true;
  }
}

/// As many as fit one message beside its changes.
std::vector<std::string> ids_that_fit(std::vector<std::string> ids) {
  constexpr std::size_t kBesideAnId = 16;
  std::size_t fitting = 0;
  for (std::size_t bytes = 0; fitting < ids.size(); ++fitting) {
    bytes += kBesideAnId + ids[fitting].size();
    if (bytes > limits::kMaxReadPageBytes) break;
  }
  ids.resize(fitting);
  return ids;
}

}  // namespace

RegistryWatchers::RegistryWatchers(const state::Machine& machine, Notify notify)
    : machine_(machine), notify_(std::move(notify)) {}

void RegistryWatchers::open(WatchId id, std::string service) {
  Watched& watched = by_service_[service];
  const auto& all = machine_.registry().all();
  if (watched.watchers.empty()) {
    auto i = all.lower_bound(registry::InstanceKey(service, ""));
    for (; i != all.end() && (service.empty() || i->first.first == service); ++i) {
      if (!i->second.removed) watched.present.emplace_hint(watched.present.end(), i->first);
    }
  }
  watched.watchers.insert(id);
  Watcher& watcher = watchers_[id];
  set_cursor(watcher, watched.present, watched.present.begin());
  watcher.service = std::move(service);
  notify_(id);  // also if there are none: to say so
}

bool RegistryWatchers::close(WatchId id) {
  auto found = watchers_.find(id);
  if (found == watchers_.end()) return false;
  auto same_service = by_service_.find(found->second.service);
  same_service->second.watchers.erase(id);
  if (same_service->second.watchers.empty()) by_service_.erase(same_service);
  watchers_.erase(found);
  return true;
}

RegistryBatch RegistryWatchers::take(WatchId id, std::size_t most_changes) {
  Watcher& watcher = watchers_.at(id);
  const auto& present = by_service_.at(watcher.service).present;
  RegistryBatch batch;
  while (!watcher.dirty.empty() && batch.changes.size() < most_changes) {
    auto node = watcher.dirty.extract(watcher.dirty.begin());
    if (!watcher.complete && watcher.dirty.empty()) {
      set_cursor(watcher, present, present.upper_bound(node.key()));
    }
    registry::Change change;
    change.service = node.key().first;
    const registry::Instance* instance = machine_.registry().find(change.service, node.key().second);
    if (instance && (!instance->removed || HOLDFAST_SEEDED_BUG(watcher_keeps_a_removed_instance))) {
      change.instance = *instance;
    } else {
      change.removed = true;
      change.instance.id = node.key().second;
      change.instance.mod_revision = node.mapped().revision;
    }
    batch.changes.push_back(std::move(change));
  }
  batch.revision = machine_.revision();
  batch.complete = watcher.dirty.empty();
  if (watcher.dirty.empty()) batch.lost = ids_that_fit(machine_.registry().lost(watcher.service));
  if (!watcher.dirty.empty()) notify_(id);
  return batch;
}

void RegistryWatchers::on_change(const registry::Change& change) {
  mark({change.service, change.instance.id}, change.instance.mod_revision, change.removed);
}

void RegistryWatchers::replacing(const state::Machine& next) {
  if (watchers_.empty()) return;
  const auto& before = machine_.registry().all();
  const auto& after = next.registry().all();
  for (const auto& [key, instance] : before) {
    // When it went is not known any more; it was not later than this.
    if (after.find(key) == after.end()) mark(key, next.revision(), true);
  }
  for (const auto& [key, instance] : after) {
    auto known = before.find(key);
    if (known == before.end() || known->second.mod_revision != instance.mod_revision) {
      mark(key, instance.mod_revision, instance.removed);
    }
  }
}

void RegistryWatchers::mark(const registry::InstanceKey& instance, Revision revision, bool removed) {
  auto mark_for = [&](std::string_view service) {
    const auto watched = by_service_.find(service);
    if (watched == by_service_.end()) return;
    auto& present = watched->second.present;
    const bool added = !removed && present.insert(instance).second;
    if (removed && present.erase(instance) == 0) return;  // it was not listed
    for (const WatchId id : watched->second.watchers) {
      Watcher& watcher = watchers_.at(id);
      auto& all_dirty = watcher.dirty;
      if (!watcher.complete && instance > all_dirty.rbegin()->first) continue;
      const bool is_cursor = !watcher.complete && instance == all_dirty.rbegin()->first;
      const auto dirty = all_dirty.try_emplace(instance, Dirty{{}, added}).first;
      dirty->second.revision = revision;
      if (removed && dirty->second.untold) all_dirty.erase(dirty);
      if (removed && is_cursor) set_cursor(watcher, present, present.upper_bound(instance));
      notify_(id);
    }
  };
  mark_for(instance.first);
  mark_for("");
}

}  // namespace holdfast::node
