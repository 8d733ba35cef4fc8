#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/history/history_limits.h"
#include "node/leader/lease_clock.h"
#include "raft/types.h"
#include "state/command.h"
#include "state/machine.h"

namespace holdfast::node {

/// The time inside the log, as the leader counts it: what the machine last saw when this leader took office,
/// plus what went by on its own clock since. It stands still while there is no leader.
class ClusterClock {
 public:
  /// Requires: everything of earlier terms is applied, so that no stamp of an earlier leader is later.
  void start(ClusterTime machine_time, Instant now) {
    base_ = machine_time;
    started_ = now;
  }
  ClusterTime at(Instant now) const {
    return base_ + std::chrono::duration_cast<ClusterTime>(now - started_);
  }
  /// The first instant at which at() is `time` or later; kNever if that is too far away to count.
  Instant instant_of(ClusterTime time) const {
    if (time - base_ > kTooFar) return kNever;
    return started_ + (time - base_);
  }

 private:
  static constexpr ClusterTime kTooFar = std::chrono::hours(24 * 365 * 1000);

  ClusterTime base_{0};
  Instant started_;
};

/// What the leader does unasked, through the log like everybody else: it ends leases whose time is over,
/// takes waiters whose time is over out of the locks' queues, announces where clients reach each member and
/// what it supports, raises the feature level once all members support more, compacts the history of the
/// configuration, and lets the members compare their states.
class LeaderDuties {
 public:
  /// Proposes; runs the callback once its fate is decided.
  using Propose = std::function<void(state::Operation, Callback<void()>)>;
  /// EndLeases commands under way at a time.
  static constexpr int kMaxEndsUnderWay = 4;
  /// At least so long between two comparisons of the members' states; without anything new there is none.
  static constexpr milliseconds kBetweenComparisons{5000};

  /// At least so long between two compactions of the history.
  static constexpr milliseconds kBetweenCompactions{1000};

  /// The membership in force.
  using Members = std::function<const raft::Membership&()>;

  LeaderDuties(const state::Machine& machine, LeaseClock& leases, const ClusterClock& clock, Members members,
               Propose propose, const HistoryLimits& history = {}, std::function<WallTime()> wall_clock = {},
               std::function<Instant(Instant)> busy_until = {}, milliseconds last_known_age = {},
               milliseconds unreachable_after = {});

  /// Requires: `leases` and `clock` run.
  void start_leading();
  void stop_leading();

  /// Where clients reach a member, and the highest feature level it supports, as that member says. Announced
  /// once it is in the membership: whoever else connects is not to leave a trace in the log.
  void member_reached(MemberId member, std::string client_endpoint, std::uint16_t feature_level);
  /// Another membership is in force: who is to be announced, and whom the feature level waits for, may have
  /// changed.
  void membership_changed() { announcements_due_ = level_due_ = true; }
  void member_lost(MemberId member);
  /// Another member may have unread renewals for the given time, so leases get a grace period.
  void member_overloaded(Instant now, milliseconds busy);
  /// This process did not run for `pause`, so it could not receive renewals or reports of health.
  void resumed(Instant now, Duration pause);
  /// What was proposed was refused: the same again at once would be refused again.
  void pause_until(Instant until) { resume_at_ = until; }
  /// All members stand still meanwhile. Renewals of leases that come then are heard, and confirmed by the
  /// others, before any lease ends: nothing is proposed for as long again.
  void long_work_begins(Instant now) { long_work_since_ = now; }
  void long_work_ended(Instant now) { pause_until(now + (now - std::exchange(long_work_since_, kNever))); }
  bool is_in_long_work() const { return long_work_since_ != kNever; }

  /// Compacts the older half of the key history to free memory.
  /// Returns: the first revision that will remain, or zero if nothing was proposed.
  Revision halve_history(Instant now);

  /// Proposes what is due. Cheap if nothing is.
  void run(Instant now);
  /// When run() is due; kNever not leading.
  Instant due() const;

 private:
  void end_leases(Instant now);
  void time_out_waiters(Instant now);
  /// When the oldest last known instance reaches its maximum age.
  std::optional<ClusterTime> next_loss_deadline() const;
  std::optional<ClusterTime> next_silence_deadline() const;
  std::optional<ClusterTime> next_check_deadline() const;
  void expire_checks(Instant now);
  void announce_members();
  void raise_feature_level();
  std::optional<ClusterTime> next_compaction() const;
  void compact_history(Instant now);
  void propose_compaction(Revision first, Instant now);
  bool wants_comparison() const;
  void compare_states(Instant now);
  /// Proposes; `settled` runs unless the office was left in between.
  void propose(state::Operation operation, Callback<void()> settled);

  const state::Machine& machine_;
  LeaseClock& leases_;
  const ClusterClock& clock_;
  Members members_;
  Propose propose_;
  const HistoryLimits history_;                       // as the options say
  const std::function<WallTime()> wall_clock_;        // may be none
  const std::function<Instant(Instant)> busy_until_;  // Options::busy_until
  const milliseconds last_known_age_;                 // Options::last_known_age
  const milliseconds unreachable_after_;              // Options::unreachable_after

  bool is_serving_leader_ = false;
  std::uint64_t leadership_ = 0;        // counts: what an earlier office proposed settles nothing here
  Instant resume_at_ = Instant::min();  // of anything, after a refusal
  Instant long_work_since_ = kNever;
  Instant others_busy_until_ = Instant::min();
  int ends_under_way_ = 0;
  bool time_out_under_way_ = false;
  Instant not_before_;              // of the next look at overdue waiters
  Instant wall_deadline_ = kNever;  // of the next minimum hold time, as of that look
  bool expiring_checks_ = false;
  bool had_outage_ = false;    // since the last run()
  ClusterTime outage_end_{0};  // see state::ExpireChecks
  Instant expire_checks_from_ = Instant::min();
  Duration awaited_pause_{0};  // that has postponed expire_checks_from_, until that time
  struct Reached {
    std::string client_endpoint;
    std::uint16_t feature_level = kOldestServedLevel;
  };
  std::map<MemberId, Reached> reached_;
  std::set<MemberId> announcing_;
  bool announcements_due_ = false;
  bool level_due_ = false;
  bool level_under_way_ = false;
  bool compacting_ = false;
  Instant compact_from_ = Instant::min();
  bool comparing_ = false;
  Index compared_;  // the last entry that was applied when states were compared
  Instant next_comparison_ = Instant::min();
};

}  // namespace holdfast::node
