#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/changed_rows.h"
#include "base/memory_meter.h"
#include "base/result.h"
#include "base/time.h"

namespace holdfast::lock {

/// (lock, the text that names the run)
using RunKey = std::pair<std::string, std::string>;

struct Run {
  std::string owner;  ///< of the claim that was granted
  ClusterTime granted{0};
  milliseconds keep{0};  ///< zero: Runs::kKept

  ClusterTime expires() const;
  friend bool operator==(const Run&, const Run&) = default;
};

/// The runs that were granted under Terms::once.
class Runs {
 public:
  using Table = std::map<RunKey, Run, std::less<>>;
  static constexpr std::chrono::days kKept{30};

  /// Returns: null if that run was not granted, or its record has expired.
  const Run* find(const std::string& lock, const std::string& name, ClusterTime now) const;
  /// Also forgets a few that are too old: more than it adds.
  void add(const RunKey& key, const Run& run);
  /// Forgets up to `most` runs that were granted at `granted_until` or earlier, of the locks with this
  /// prefix. Returns: their number.
  std::size_t forget(const std::string& prefix, ClusterTime granted_until, std::size_t most);

  const Table& all() const { return runs_; }
  /// Whether the next add() forgets a run.
  bool has_expired(ClusterTime now) const { return !by_expiry_.empty() && by_expiry_.begin()->first <= now; }
  std::size_t memory_bytes() const { return meter_.total(); }
  const MemoryMeter& meter() const { return meter_; }
  MemoryMeter& meter() { return meter_; }

  // The checkpoint: see base/changed_rows.h.
  void load(const RunKey& key, const Run& run);
  ChangedRows<RunKey, Run>& changes() { return changes_; }
  std::size_t pending() const { return changes_.pending(); }

 private:
  void forget(Table::iterator run);

  Table runs_;
  std::set<std::pair<ClusterTime, RunKey>> by_expiry_;
  ChangedRows<RunKey, Run> changes_;
  MemoryMeter meter_;  // by lock
};

/// The refusal of a claim whose run `owner` has made: kLockHeld.
Error already_run(const std::string& lock, const std::string& name, const std::string& owner);

}  // namespace holdfast::lock
