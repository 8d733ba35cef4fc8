#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "config/key_value.h"
#include "node/watch/watch_hub.h"

namespace holdfast::rpc {

struct EncodedEvent;
namespace etcd {
class WatchEvents;
}

/// A batch of key changes, with the encodings that the protocols have made of it.
struct KeyEvents {
  std::vector<config::Change> changes;
  /// By the index of the first change. A revision can be as large as the state, so only the first is kept.
  std::map<std::size_t, std::weak_ptr<EncodedEvent>> calls = {};
  std::shared_ptr<EncodedEvent> first_call = {};
  /// By the range of changes in the message.
  std::map<std::pair<std::size_t, std::size_t>, std::shared_ptr<etcd::WatchEvents>> etcd_messages = {};

  std::size_t bytes() const;
  bool operator==(const KeyEvents& other) const { return changes == other.changes; }
};

/// A batch of instance changes. It must be encoded immediately, because the changes point into the registry.
struct InstanceEvents {
  std::vector<node::InstanceChange> changes;
  std::vector<std::string> lost;
  std::shared_ptr<EncodedEvent> call = {};

  std::size_t bytes() const;
  bool operator==(const InstanceEvents& other) const {
    return changes == other.changes && lost == other.lost;
  }
};

/// The batches that watchers took most recently. Watchers that take equal batches get the same object, so a
/// batch is encoded once per format and held in memory once. A batch that is too large for the cache is found
/// only while a watcher is still sending it. `Events`: KeyEvents or InstanceEvents. Thread: the loop's.
template <typename Events>
class EventCache {
 public:
  /// Owners of the result: the cache, and the watchers that are sending it.
  std::shared_ptr<Events> share(Events events);

 private:
  struct Entry {
    std::weak_ptr<Events> events;
    std::shared_ptr<Events> kept;  // null once the entry is beyond the byte budget
    std::size_t bytes = 0;
  };

  std::deque<Entry> entries_;  // newest first
};

extern template class EventCache<KeyEvents>;
extern template class EventCache<InstanceEvents>;

}  // namespace holdfast::rpc
