#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/changed_rows.h"
#include "base/result.h"
#include "base/time.h"

namespace holdfast::lock {

/// (lock, the text that names the run)
using RunKey = std::pair<std::string, std::string>;

struct Run {
  std::string owner;  ///< of the claim that was granted
  ClusterTime granted{0};
  friend bool operator==(const Run&, const Run&) = default;
};

/// The runs that were granted under Terms::once.
class Runs {
 public:
  using Table = std::map<RunKey, Run, std::less<>>;
  static constexpr std::chrono::days kKept{30};

  /// Returns: null if that run was not made within kKept.
  const Run* find(const std::string& lock, const std::string& name, ClusterTime now) const;
  /// Also forgets a few that are too old: more than it adds.
  void add(const RunKey& key, const Run& run);
  const Table& all() const { return runs_; }
  /// Whether the next add() forgets a run.
  bool has_expired(ClusterTime now) const {
    return !by_age_.empty() && now - by_age_.begin()->first >= kKept;
  }
  std::size_t memory_bytes() const { return memory_bytes_; }

  // The checkpoint: see base/changed_rows.h.
  void load(const RunKey& key, const Run& run);
  ChangedRows<RunKey, Run>& changes() { return changes_; }
  std::size_t pending() const { return changes_.pending(); }

 private:
  void forget(Table::iterator run);

  Table runs_;
  std::set<std::pair<ClusterTime, RunKey>> by_age_;
  ChangedRows<RunKey, Run> changes_;
  std::size_t memory_bytes_ = 0;
};

/// The refusal of a claim whose run `owner` has made: kLockHeld.
Error already_run(const std::string& lock, const std::string& name, const std::string& owner);

}  // namespace holdfast::lock
