#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "base/tracked_table.h"

namespace holdfast::config {

/// The keys that cannot be acquired yet, because the session that held them has ended and its client may
/// still be working. A delay belongs to the key's name, so it outlives a deleted key.
class LockDelays {
 public:
  bool is_delayed(std::string_view key, ClusterTime now) const {
    const ClusterTime* const end = rows_.find(key);
    return end != nullptr && *end > now;
  }

  void delay(const std::string& key, ClusterTime end) {
    if (const ClusterTime* const old = rows_.find(key)) by_end_.erase({*old, key});
    rows_.put(key, end);
    by_end_.emplace(end, key);
  }

  /// Removes at most `most` delays that are over.
  void prune(ClusterTime now, std::size_t most) {
    for (; most > 0 && !by_end_.empty() && by_end_.begin()->first <= now; --most) {
      rows_.erase(by_end_.begin()->second);
      by_end_.erase(by_end_.begin());
    }
  }

  // The checkpoint.
  void load(std::string key, ClusterTime end) {
    by_end_.emplace(end, key);
    rows_.load(std::move(key), end);
  }
  TrackedTable<std::string, ClusterTime>& rows() { return rows_; }
  const TrackedTable<std::string, ClusterTime>& rows() const { return rows_; }

 private:
  TrackedTable<std::string, ClusterTime> rows_;
  std::set<std::pair<ClusterTime, std::string>> by_end_;
};

}  // namespace holdfast::config
