#include "node/watch/change_tracker.h"

#include <algorithm>
#include <utility>
#include <variant>
#include "base/letter_case.h"

namespace holdfast::node {

namespace {

constexpr unsigned kSlotBits = 15;  // 256 KiB
// Separators after this position in a key are ignored, which bounds the work for a write.
constexpr std::size_t kMaxFolderBytes = 128;
constexpr std::size_t kMaxScannedKeys = 1000;

// Ref: FNV-1a. One pass over a key yields the hashes of all its prefixes.
constexpr std::uint64_t kEmptyNameHash = 0xcbf29ce484222325;
constexpr std::uint64_t extend_name_hash(std::uint64_t hash, char next) {
  return (hash ^ static_cast<unsigned char>(next)) * 0x100000001b3;
}

std::uint64_t name_hash(std::string_view name) {
  std::uint64_t hash = kEmptyNameHash;
  for (const char next : name) hash = extend_name_hash(hash, next);
  return hash;
}

constexpr bool ends_folder(char letter) { return letter == '/' || letter == ':' || letter == '.'; }

/// The longest prefix of all keys in the range that ends with a separator, or the empty prefix.
std::string_view enclosing_folder(const config::KeyRange& range) {
  const std::string_view begin = range.begin;
  for (std::size_t size = std::min(begin.size(), kMaxFolderBytes); size > 0; --size) {
    if (!ends_folder(begin[size - 1])) continue;
    const std::string_view folder = begin.substr(0, size);
    if (!range.end.empty() && range.end <= config::KeyRange::prefix(folder).end) return folder;
  }
  return {};
}

}  // namespace

ChangeTracker::ChangeTracker(const state::Machine& machine)
    : machine_(machine), start_(machine.revision()), slots_(std::size_t{1} << kSlotBits) {}

ChangeTracker::Space ChangeTracker::space_of(Subject::Kind kind) {
  if (kind == Subject::Kind::kServices) return Space::kService;
  return kind == Subject::Kind::kLocks ? Space::kLock : Space::kLockHolders;
}

std::size_t ChangeTracker::slot(Space space, std::uint64_t hash) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  return extend_name_hash(hash, static_cast<char>(space)) * kGoldenRatio >> (64 - kSlotBits);
}

Revision ChangeTracker::recorded(Space space, std::string_view name) const {
  return std::max(start_, slots_[slot(space, name_hash(name))]);
}

Revision ChangeTracker::last_change(const Subject& subject) const {
  if (subject.kind == Subject::Kind::kKeys) return last_change(*subject.keys);
  return recorded(space_of(subject.kind), subject.name);
}

Revision ChangeTracker::last_change(const config::KeyRange& range) const {
  if (range.is_one_key()) {
    const config::KeyValue* const key = machine_.config().find(range.begin);
    return key != nullptr ? key->mod_revision() : recorded(Space::kDeletedKey, range.begin);
  }
  const std::string_view folder = enclosing_folder(range);
  const Revision in_folder = recorded(Space::kFolder, folder);
  if (range == config::KeyRange::prefix(folder)) return in_folder;

  // The range is a part of a folder. Scanning a small range excludes the puts to the folder's other keys.
  Revision latest = recorded(Space::kDeletedInFolder, folder);
  auto [row, end] = machine_.config().range(range);
  for (std::size_t scanned = 0; row != end && latest < in_folder; ++row) {
    if (++scanned > kMaxScannedKeys) return in_folder;
    latest = std::max(latest, row->second.now.mod_revision());
  }
  return std::min(latest, in_folder);
}

Revision ChangeTracker::last_forgotten_deletion(const config::KeyRange& range) const {
  // Deleted keys keep their rows until the history is compacted. After a start, these rows are loaded slowly.
  const Revision horizon = std::max(start_, machine_.first_known_change().previous());
  return std::min(horizon, recorded(Space::kDeletedInFolder, enclosing_folder(range)));
}

ChangeTracker::Id ChangeTracker::subscribe(const Subject& subject, Revision after, Callback<void()> changed) {
  const Id id = ++last_id_;
  Subscription& added =
      subscriptions_
          .emplace(id, Subscription{subject.kind, {}, std::string(subject.name), after, std::move(changed)})
          .first->second;
  if (subject.kind == Subject::Kind::kKeys) {
    added.keys = *subject.keys;
    by_key_.add(added.keys, id);
  } else {
    by_name_.emplace(added.kind, added.name, id);
    if (added.kind == Subject::Kind::kCatalog) ++catalog_subscriptions_;
  }
  return id;
}

void ChangeTracker::unsubscribe(Id id) {
  const auto removed = subscriptions_.extract(id);
  if (!removed) return;
  const Subscription& subscription = removed.mapped();
  if (subscription.kind == Subject::Kind::kKeys) {
    by_key_.remove(subscription.keys, id);
  } else {
    by_name_.erase({subscription.kind, subscription.name, id});
    if (subscription.kind == Subject::Kind::kCatalog) --catalog_subscriptions_;
  }
}

void ChangeTracker::make_due(Id id) {
  due_.push_back(std::move(subscriptions_.at(id).changed));
  unsubscribe(id);
}

void ChangeTracker::record(const config::Change& change, Revision revision) {
  const std::string_view key = change.key();
  const bool is_deletion = !change.is_put();
  const auto record_folder = [&](std::uint64_t hash) {
    slots_[slot(Space::kFolder, hash)] = revision;
    if (is_deletion) slots_[slot(Space::kDeletedInFolder, hash)] = revision;
  };
  std::uint64_t hash = kEmptyNameHash;
  record_folder(hash);
  for (const char next : key.substr(0, kMaxFolderBytes)) {
    hash = extend_name_hash(hash, next);
    if (ends_folder(next)) record_folder(hash);
  }
  if (is_deletion) slots_[slot(Space::kDeletedKey, name_hash(key))] = revision;

  if (subscriptions_.empty()) return;
  std::vector<Id> matched;
  by_key_.for_each(key, [&](Id id) {
    const Subscription& subscription = subscriptions_.at(id);
    if (subscription.after < revision && subscription.keys.contains(key)) matched.push_back(id);
  });
  for (const Id id : matched) make_due(id);
}

void ChangeTracker::record(Subject::Kind kind, std::string_view name, Revision revision) {
  for (const std::string_view subject : {name, std::string_view()}) {
    slots_[slot(space_of(kind), name_hash(subject))] = revision;
    wake(kind, subject, revision);
  }
}

void ChangeTracker::wake(Subject::Kind kind, std::string_view name, Revision revision) {
  if (by_name_.empty()) return;
  auto next = by_name_.lower_bound({kind, name, 0});
  while (next != by_name_.end() && std::get<0>(*next) == kind && std::get<1>(*next) == name) {
    const Id id = std::get<Id>(*next++);
    if (subscriptions_.at(id).after < revision) make_due(id);
  }
}

void ChangeTracker::wake_catalog(const registry::Change& change, Revision revision) {
  using catalog::Topic;
  constexpr Subject::Kind kKind = Subject::Kind::kCatalog;
  wake(kKind, catalog::topic_key(Topic::kService, lower_case(change.service)), revision);
  const catalog::CatalogTable& table = machine_.catalog();
  for (const Topic topic : {Topic::kServiceNames, Topic::kChecks, Topic::kNodes}) {
    if (!table.index(Topic::kStart) || table.index(topic) == revision)
      wake(kKind, catalog::topic_key(topic), revision);
  }
  // A removal does not name the instance's address, so any node can be affected.
  const std::string any_node = catalog::topic_key(Topic::kNode);
  auto next = by_name_.lower_bound({kKind, any_node, 0});
  while (next != by_name_.end() && std::get<0>(*next) == kKind && std::get<1>(*next).starts_with(any_node))
    make_due(std::get<Id>(*next++));
}

void ChangeTracker::on_events(const state::Events& events) {
  const Revision revision = machine_.revision();
  for (const config::Change& key : events.keys) record(key, revision);
  for (const registry::Change& instance : events.instances) {
    record(Subject::Kind::kServices, instance.service, revision);
    if (catalog_subscriptions_ > 0 && !instance.is_of_catalog) wake_catalog(instance, revision);
  }
  for (const lock::Change& claim : events.claims) {
    record(Subject::Kind::kLocks, claim.lock, revision);
    if (claim.token) record(Subject::Kind::kLockHolders, claim.lock, revision);
  }
  for (const catalog::Change& edit : events.topics) {
    wake(Subject::Kind::kCatalog, edit.topic, revision);
    // The view of all checks also contains the services, including those without checks.
    if (edit.topic == catalog::topic_key(catalog::Topic::kServiceNames))
      wake(Subject::Kind::kCatalog, catalog::topic_key(catalog::Topic::kChecks), revision);
  }
  if (!due_.empty()) notify_due();
}

void ChangeTracker::reset() {
  start_ = machine_.revision();
  while (!subscriptions_.empty()) make_due(subscriptions_.begin()->first);
  notify_due();
}

void ChangeTracker::notify_due() {
  for (Callback<void()>& changed : std::exchange(due_, {})) changed();
}

}  // namespace holdfast::node
