#include "node/watch/registry_watchers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

// Fewer watchers than this pause stands for are too cheap to be worth a delay.
constexpr Duration kMinPause = milliseconds(25);

/// Approximately what the change takes in a message.
std::size_t message_bytes(const InstanceChange& change) {
  constexpr std::size_t kBytesPerChange = 256;
  constexpr std::size_t kBytesPerItem = 32;
  std::size_t bytes = kBytesPerChange + change.key.first.size() + change.key.second.size();
  if (change.instance == nullptr) return bytes;
  const registry::Instance& instance = *change.instance;
  bytes += instance.address.size() + instance.zone.size() + instance.version.size() + instance.note.size() +
           instance.check.path.size();
  for (const auto& tag : instance.tags) bytes += kBytesPerItem + tag.size();
  for (const auto& [name, port] : instance.ports) bytes += kBytesPerItem + name.size();
  for (const auto& [key, value] : instance.metadata) bytes += kBytesPerItem + key.size() + value.size();
  return bytes;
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

/// Collects changes up to a size, and bounds the number of instances that are examined.
class RegistryWatchers::BatchBuilder {
 public:
  explicit BatchBuilder(std::size_t most_bytes) : most_bytes_(most_bytes) {}

  /// Returns false if no further instance may be examined.
  bool step() { return bytes_ < most_bytes_ && ++examined_ <= kMaxExamined; }
  void add(InstanceChange change) {
    bytes_ += message_bytes(change);
    changes_.push_back(std::move(change));
  }
  std::vector<InstanceChange> finish() {
    if (!std::ranges::is_sorted(changes_, {}, &InstanceChange::key)) {
      std::ranges::sort(changes_, {}, &InstanceChange::key);
    }
    return std::move(changes_);
  }

 private:
  static constexpr std::size_t kMaxExamined = 2048;

  const std::size_t most_bytes_;
  std::size_t bytes_ = 0;
  std::size_t examined_ = 0;
  std::vector<InstanceChange> changes_;
};

RegistryWatchers::RegistryWatchers(const state::Machine& machine, const Executor& clock,
                                   Duration pause_per_watcher, Notify notify)
    : machine_(machine), clock_(clock), pause_per_watcher_(pause_per_watcher), notify_(std::move(notify)) {}

void RegistryWatchers::open(WatchId id, Topic topic) {
  const auto [entry, is_new] = by_topic_.try_emplace(topic);
  Watched& watched = entry->second;
  if (is_new) watched.was_failing_open = machine_.registry().health(topic.service).ignores_health();
  watched.watchers.insert(id);
  registry::InstanceKey first(topic.service, "");
  watchers_[id] = {std::move(topic), watched.log.open(), std::move(first)};
  notify_(id);  // also if there are none: to say so
}

bool RegistryWatchers::close(WatchId id) {
  auto found = watchers_.find(id);
  if (found == watchers_.end()) return false;
  auto same_topic = by_topic_.find(found->second.topic);
  same_topic->second.watchers.erase(id);
  same_topic->second.log.close(found->second.reader);
  if (same_topic->second.watchers.empty()) {
    if (same_topic->second.is_paused)
      std::erase_if(paused_, [&](const auto& paused) { return paused.second == &same_topic->second; });
    by_topic_.erase(same_topic);
  }
  watchers_.erase(found);
  return true;
}

RegistryBatch RegistryWatchers::take(WatchId id, std::size_t most_bytes) {
  Watcher& watcher = watchers_.at(id);
  Watched& watched = by_topic_.at(watcher.topic);
  watched.all_notified = false;
  BatchBuilder changes(most_bytes);
  read_log(watcher, watched.log, changes);
  const bool has_unread = watched.log.has_unread(watcher.reader);
  // Otherwise the log would repeat instances whose latest state was in the list.
  if (!has_unread && watcher.list_from) read_list(watcher, watched.log, changes);

  RegistryBatch batch{changes.finish(), machine_.revision(), !has_unread && !watcher.list_from};
  const std::string& service = watcher.topic.service;
  if (!service.empty()) batch.routing = machine_.registry().health(service).routing();
  if (batch.complete) {
    batch.lost = ids_that_fit(machine_.registry().lost(service));
  } else {
    notify_(id);
  }
  return batch;
}

void RegistryWatchers::read_log(Watcher& watcher, InstanceLog& log, BatchBuilder& batch) const {
  const auto& all = machine_.registry().all();
  const HealthCount health = machine_.registry().health(watcher.topic.service);
  while (log.has_unread(watcher.reader) && batch.step()) {
    InstanceLog::Change change = log.read(watcher.reader);
    if (watcher.list_from && change.key >= *watcher.list_from) continue;
    const auto row = all.find(change.key);
    const bool is_listed =
        row != all.end() && (!row->second.removed || HOLDFAST_SEEDED_BUG(watcher_keeps_a_removed_instance));
    if (is_listed && (!watcher.topic.routable || health.is_in_use(row->second))) {
      log.learn(watcher.reader, change.key);
      batch.add({std::move(change.key), row->second.mod_revision, &row->second});
    } else if (log.forget(watcher.reader, change.key)) {
      batch.add(
          {std::move(change.key), change.revision, nullptr, watcher.topic.routable && row != all.end()});
    }
  }
}

void RegistryWatchers::read_list(Watcher& watcher, InstanceLog& log, BatchBuilder& batch) const {
  const auto& all = machine_.registry().all();
  const HealthCount health = machine_.registry().health(watcher.topic.service);
  auto row = all.lower_bound(*std::exchange(watcher.list_from, std::nullopt));
  for (; row != all.end() && (watcher.topic.service.empty() || row->first.first == watcher.topic.service);
       ++row) {
    if (!batch.step()) {
      watcher.list_from = row->first;
      return;
    }
    if (row->second.removed || (watcher.topic.routable && !health.is_in_use(row->second))) continue;
    log.learn(watcher.reader, row->first);
    batch.add({row->first, row->second.mod_revision, &row->second});
  }
}

void RegistryWatchers::on_change(const registry::Change& change) {
  mark(machine_.registry(), {change.service, change.instance.id}, change.instance.mod_revision,
       change.removed);
}

void RegistryWatchers::replacing(const state::Machine& next) {
  if (watchers_.empty()) return;
  const auto& before = machine_.registry().all();
  const auto& after = next.registry().all();
  for (const auto& [key, instance] : before) {
    // When it went is not known any more; it was not later than this.
    if (after.find(key) == after.end()) mark(next.registry(), key, next.revision(), true);
  }
  for (const auto& [key, instance] : after) {
    auto known = before.find(key);
    if (known == before.end() || known->second.mod_revision != instance.mod_revision) {
      mark(next.registry(), key, instance.mod_revision, instance.removed);
    }
  }
  for (auto& [topic, watched] : by_topic_) {
    if (machine_.registry().lost(topic.service) != next.registry().lost(topic.service)) notify_all(watched);
  }
}

void RegistryWatchers::mark(const registry::RegistryTable& table, const registry::InstanceKey& instance,
                            Revision revision, bool removed) {
  if (by_topic_.empty()) return;
  for (const Topic& topic : {Topic{instance.first}, Topic{}, Topic{instance.first, true}}) {
    const auto found = by_topic_.find(topic);
    if (found == by_topic_.end()) continue;
    topic.routable ? mark_routable(found->second, table, instance, revision)
                   : record(found->second, instance, revision, removed);
    // A change to an instance that no watcher knows can still change the lost instances of an empty service.
    if (!topic.service.empty() && !table.services().contains(topic.service)) notify_all(found->second);
  }
}

/// One change can start or end failing open, which affects every critical instance of the service.
void RegistryWatchers::mark_routable(Watched& watched, const registry::RegistryTable& table,
                                     const registry::InstanceKey& instance, Revision revision) {
  const auto& [service, id] = instance;
  const HealthCount health = table.health(service);
  const registry::Instance* const changed = table.find(service, id);
  record(watched, instance, revision, changed == nullptr || changed->removed || !health.is_in_use(*changed));
  if (std::exchange(watched.was_failing_open, health.ignores_health()) == health.ignores_health()) return;
  for (const registry::Instance* const other : table.resolve(service, {})) {
    if (is_critical(*other)) record(watched, {service, other->id}, revision, !health.is_in_use(*other));
  }
}

void RegistryWatchers::record(Watched& watched, const registry::InstanceKey& instance, Revision revision,
                              bool removed) {
  if (watched.log.record(instance, revision, removed)) notify_all(watched);
}

void RegistryWatchers::notify_all(Watched& watched) {
  if (watched.all_notified || watched.is_paused) return;
  if (const Instant when = next_notification(watched); when != Instant::min()) {
    watched.is_paused = true;
    paused_.emplace(when, &watched);
    return;
  }
  watched.all_notified = true;
  for (const WatchId id : watched.watchers) notify_(id);
}

/// Charges one notification. Returns: its time, or Instant::min() for now. A service may be one pause ahead,
/// so that a pair of changes, such as a registration and its first health report, is not delayed.
Instant RegistryWatchers::next_notification(Watched& watched) const {
  const Duration pause =
      std::min(pause_per_watcher_ * static_cast<Duration::rep>(watched.watchers.size()), kMaxPause);
  if (pause < kMinPause) return Instant::min();
  const Instant now = clock_.now();
  const Instant when = std::min(watched.paid_until - pause, now + kMaxPause);
  watched.paid_until = std::max(watched.paid_until, now) + pause;
  return when > now ? when : Instant::min();
}

void RegistryWatchers::run() {
  while (!paused_.empty() && due() <= clock_.now()) {
    Watched& watched = *paused_.extract(paused_.begin()).mapped();
    watched.is_paused = false;
    if (HOLDFAST_SEEDED_BUG(paced_change_is_forgotten)) continue;
    watched.all_notified = true;
    for (const WatchId id : watched.watchers) notify_(id);
  }
}

}  // namespace holdfast::node
