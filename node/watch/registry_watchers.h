#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>

#include "base/ids.h"
#include "node/watch/instance_log.h"
#include "node/watch/watch_hub.h"
#include "registry/registry_table.h"
#include "state/machine.h"

namespace holdfast::node {

/// Watchers of services. A watcher reads its first list from the registry, and then the latest state of each
/// instance that the service's InstanceLog names. A slow watcher costs one bit per instance.
///
/// A service that changes quickly and has many watchers is paced, so that each watcher receives several
/// changes in one batch. Ref: docs/internals/design.md#pacing-of-services
class RegistryWatchers {
 public:
  using Notify = std::function<void(WatchId)>;
  struct Topic {
    std::string service;    ///< empty: all
    bool routable = false;  ///< only the instances that receive traffic
    friend auto operator<=>(const Topic&, const Topic&) = default;
  };

  /// Far below the time for which an instance drains.
  static constexpr Duration kMaxPause = milliseconds(500);

  RegistryWatchers(const state::Machine& machine, const Executor& clock, Duration pause_per_watcher,
                   Notify notify);

  void open(WatchId id, Topic topic);
  bool close(WatchId id);
  /// Requires: `id` is open.
  RegistryBatch take(WatchId id, std::size_t most_bytes);
  void on_change(const registry::Change& change);
  /// As WatchHub::replacing: marks what differs.
  void replacing(const state::Machine& next);
  /// When run() has delayed notifications to send.
  Instant due() const { return paused_.empty() ? kNever : paused_.begin()->first; }
  void run();
  /// The entries in the log of the watcher's service. Requires: `id` is open.
  std::size_t log_size(WatchId id) const { return by_topic_.at(watchers_.at(id).topic).log.size(); }
  void count(Held& held) const { held.watches += watchers_.size(); }

 private:
  struct Watcher {
    Topic topic;
    InstanceLog::Reader reader;
    std::optional<registry::InstanceKey> list_from;  ///< where the first list continues; none: it is complete
  };
  struct Watched {
    std::set<WatchId> watchers;
    InstanceLog log;
    bool all_notified = false;      ///< no watcher has taken a batch since all were notified
    bool was_failing_open = false;  ///< at the last change of a routable topic
    bool is_paused = false;         ///< it is in paused_
    Instant paid_until = {};        ///< the end of the pauses that its notifications have added up to
  };
  class BatchBuilder;

  void read_log(Watcher& watcher, InstanceLog& log, BatchBuilder& batch) const;
  void read_list(Watcher& watcher, InstanceLog& log, BatchBuilder& batch) const;
  /// `table` already contains the change.
  void mark(const registry::RegistryTable& table, const registry::InstanceKey& instance, Revision revision,
            bool removed);
  void mark_routable(Watched& watched, const registry::RegistryTable& table,
                     const registry::InstanceKey& instance, Revision revision);
  void record(Watched& watched, const registry::InstanceKey& instance, Revision revision, bool removed);
  void notify_all(Watched& watched);
  Instant next_notification(Watched& watched) const;

  const state::Machine& machine_;
  const Executor& clock_;
  const Duration pause_per_watcher_;
  Notify notify_;
  std::unordered_map<WatchId, Watcher> watchers_;
  std::map<Topic, Watched> by_topic_;  // only watched ones
  std::multimap<Instant, Watched*> paused_;
};

}  // namespace holdfast::node
