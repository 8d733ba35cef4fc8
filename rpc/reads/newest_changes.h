#pragma once

#include <vector>

#include "base/ids.h"
#include "config/key_value.h"
#include "node/node.h"
#include "node/watch/watch_hub.h"
#include "state/machine.h"

namespace holdfast::rpc {

/// Recovers the changes of the newest revision after that revision has been compacted. etcd never compacts
/// its newest revision, so its clients expect that a watch can start there. Thread: the loop's.
class NewestChanges {
 public:
  explicit NewestChanges(const node::Node& node) : node_(node) {}

  /// The changes that the watch wants, without previous values. The result is exact while the revision is in
  /// the member's memory. Otherwise it contains the puts in key order, and lacks the deletions.
  std::vector<config::Change> find(const node::ConfigWatchOptions& wanted);

 private:
  /// Scans all keys, but only once for each revision: thousands of watches can reconnect together.
  const std::vector<config::Change>& puts(const state::Machine& machine);

  const node::Node& node_;
  Revision scanned_at_;
  std::vector<config::Change> puts_;
};

}  // namespace holdfast::rpc
