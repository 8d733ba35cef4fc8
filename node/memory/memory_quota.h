#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "base/logging.h"
#include "base/memory_limit.h"
#include "base/result.h"
#include "node/history/history_limits.h"
#include "node/memory/memory_status.h"
#include "node/memory/net_effect.h"
#include "node/memory/run_census.h"
#include "raft/types.h"
#include "state/command.h"
#include "state/machine.h"

namespace holdfast::node {

/// Compares the size of the state with the quota, and decides which commands the leader may propose. Every
/// member holds the whole state, so the smallest quota of all members applies.
///
///     0 ------------ 80% ------------ 100% ------------ 110% ------------ 120% of the quota
///                    warning          rejects kData     and kClaim        and kUpkeep
///
/// From the warning on, an account whose leases or logins fill the memory gets no further ones.
/// History that the leader is about to compact raises the first two thresholds.
///
/// Ref: docs/internals/design.md#memory
class MemoryQuota {
 public:
  MemoryQuota(std::string name, MemoryLimit own, const state::Machine& machine, const Credits& credits,
              LogSink& logging);

  /// The limit is remembered while the member is down, so that the state still fits when the member returns.
  void member_connected(MemberId member, MemoryLimit limit, const raft::Membership& membership);
  void membership_changed(const raft::Membership& membership);

  /// `net`: if not null, replaces the estimate of the command.
  /// `pending_bytes`: the growth from the commands that are not applied yet.
  /// `is_stalled`: checkpoints have been unable to free the memory of earlier writes for some time.
  /// `assumed`: if not null, is added to the use.
  /// Returns: how much the command may add to the state. Errors: kDiskFull; kOverloaded if `is_stalled`.
  Result<std::size_t> admit(const state::Command& command, const NetEffect* net, std::int64_t pending_bytes,
                            bool is_stalled, const Growth* assumed = nullptr) const;

  /// Notices large deletes and the causes of a shortage, and logs when the warning begins and ends.
  void review(const HistoryLimits& history);
  /// The smallest quota of all members. Zero: no limit.
  std::uint64_t quota_bytes() const { return smallest_.quota_bytes; }
  bool is_low() const { return is_low_; }
  /// The history takes more than half of the memory that the rest of the state leaves free. The history of
  /// a delete that has relieved the memory is spared until new data needs the room.
  bool has_too_much_history() const;
  bool would_compact_after(const Growth& growth) const;
  MemoryStatus status() const;

 private:
  std::uint64_t percent(std::uint64_t number) const { return smallest_.quota_bytes / 100 * number; }
  std::uint64_t compactable_bytes(const state::MemoryUse& use, std::uint64_t max_percent) const;
  bool has_too_much_history(const state::MemoryUse& use, const state::MemoryUse& after_delete) const;
  bool exceeds_share(std::uint64_t held_bytes, std::uint64_t used, const state::MemoryUse& use) const;
  Result<void> check_lock_records(const lock::Acquire& acquire, const state::MemoryUse& use) const;
  std::string describe(std::uint64_t used_bytes, bool is_forecast = false) const;
  std::string advice() const;

  const std::string name_;
  const MemoryLimit own_;
  const state::Machine& machine_;
  const Credits& credits_;
  LogSink& logging_;

  std::map<MemberId, MemoryLimit> others_;
  MemoryLimit smallest_;
  std::string smallest_member_;
  bool is_low_ = false;                  // as logged
  std::uint64_t peak_key_bytes_ = 0;     // since the last large delete
  state::MemoryUse after_delete_;        // zero unless the history of a large delete is being spared
  bool may_compact_ = false;             // the history is not kept forever
  std::uint64_t usual_lease_bytes_ = 0;  // of leases and logins, before the memory became low
  RunCensus run_census_;
};

}  // namespace holdfast::node
