#pragma once

#include "state/operations/operation.h"

namespace holdfast::state {

/// Tables::backup_made of a snapshot of etcd, which has no timestamp. The time of its file differs between
/// the members, and zero would mean that the state is not a backup's.
constexpr std::uint64_t kEtcdSnapshotTime = 1;

constexpr milliseconds kMaxLockPause = std::chrono::hours(24);

/// The first command of a cluster that was founded with a backup: numbers go on far above all that the
/// cluster which made the backup may have handed out meanwhile. Proposed only by the leader.
struct BeginRestored {
  std::uint64_t floor = 0;  ///< revision and token are at least this; from the leader's clock
  /// No lock is granted for this long. A pause also raises an older backup to level::kLockPause, because a
  /// lock could be granted between two commands. Ref: docs/internals/design.md#the-lock-pause
  milliseconds lock_pause{0};
  WallTime last_change{0};  ///< of the backup; zero: unknown, or the cluster stays below level::kLockPause
};

template <>
struct OperationTraits<BeginRestored> {
  static std::uint16_t level_of(const BeginRestored& begin) {
    return begin.lock_pause > milliseconds(0) || begin.last_change > WallTime(0) ? level::kLockPause
                                                                                 : level::kSecondRelease;
  }
  static Result<void> validate(const BeginRestored&) { return {}; }
  static void encode(const BeginRestored& begin, auto to) {
    if (level_of(begin) < level::kLockPause) return to.initBeginRestored().setFloor(begin.floor);
    auto out = to.initBeginRestoredWithPause();
    out.setFloor(begin.floor);
    out.setLockPauseMs(count_of(begin.lock_pause));
    out.setLastChangeMs(count_of(begin.last_change));
  }
  static bool is_in(auto from) { return from.isBeginRestored() || from.isBeginRestoredWithPause(); }
  static Result<BeginRestored> decode(auto from, const Blob&) {
    if (from.isBeginRestored()) return BeginRestored{from.getBeginRestored().getFloor()};
    const auto in = from.getBeginRestoredWithPause();
    return BeginRestored{in.getFloor(), time_of(in.getLockPauseMs()), time_of(in.getLastChangeMs())};
  }
  static Reply apply(const BeginRestored& begin, Tables& tables);
};

}  // namespace holdfast::state
