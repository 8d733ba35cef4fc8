#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/random.h"
#include "base/time.h"
#include "node/leader/leader_duties.h"
#include "node/proposals.h"
#include "state/command.h"
#include "state/machine.h"

namespace holdfast::node {

/// What a leader puts in front of all that it adds to the log: that the cluster goes on from a backup, if its
/// state is one, and that an epoch begins. They are taken together with what waits behind them or not at all,
/// so nothing of this leader's is ever before them. A leader that adds nothing begins no epoch. The
/// initial users of a restored cluster come first of all: see node/leader/user_setup.h.
class FirstCommands {
 public:
  /// `wall_clock` may be none.
  FirstCommands(const state::Machine& machine, Proposals& proposals, std::uint64_t seed,
                std::function<WallTime()> wall_clock, std::optional<InitialUsers> users = {});

  /// `lock_pause`: see state::BeginRestored.
  void start_leading(milliseconds lock_pause = {}) {
    epoch_begun_ = restored_begun_ = false;
    lock_pause_ = lock_pause;
  }
  void stop_leading() { needs_epoch_ = false; }
  /// This waits to be proposed.
  void queued(const state::Operation& operation);
  /// There is one that does not wait for others: the state is a backup's.
  bool pressing() const { return machine_.backup_made() != 0 && !restored_begun_; }
  /// Puts them in front of all that waits.
  void add(ClusterTime now);

 private:
  WallTime wall_time() const { return wall_clock_ ? wall_clock_() : WallTime(0); }
  void add(state::Operation operation, ClusterTime now, bool& begun);
  void add(state::Operation operation, ClusterTime now, Proposals::Done done);

  const state::Machine& machine_;
  Proposals& proposals_;
  Random random_;  // epochs
  const std::function<WallTime()> wall_clock_;
  const std::optional<InitialUsers> users_;

  bool needs_epoch_ = false;  // something waits that may add to the history
  // In this office:
  bool epoch_begun_ = false;
  bool restored_begun_ = false;
  milliseconds lock_pause_{0};
};

/// Nothing was written to a new cluster, and its first revision is about to be set with its feature level:
/// writes and reads wait for that, so that the first write has revision 2. That comes within milliseconds,
/// unless a founder went away before this leader heard what it supports; then it is not awaited for long.
class FoundingWait {
 public:
  explicit FoundingWait(const LeaderDuties& duties) : duties_(duties) {}

  void start_leading(Instant until) { until_ = until; }
  void stop_leading() { until_ = kNever, misses_founder_ = false; }
  /// Requires: this member leads.
  bool is_on() const {
    const LeaderDuties::FirstRise rise = duties_.first_rise();
    return rise == LeaderDuties::FirstRise::kSoon ||
           (rise == LeaderDuties::FirstRise::kUncertain && !misses_founder_);
  }
  /// When it ends, also if a founder is missing: then expire() is due.
  Instant due() const { return until_; }
  /// Returns: true if it is over by that.
  bool expire(Instant now) {
    if (now < until_) return false;
    until_ = kNever;
    return misses_founder_ = true;
  }

 private:
  const LeaderDuties& duties_;
  Instant until_ = kNever;
  bool misses_founder_ = false;
};

}  // namespace holdfast::node
