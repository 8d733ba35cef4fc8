#include "state/operations/begin_restored.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"
#include "base/text.h"
#include "state/operations/raise_feature_level.h"

namespace holdfast::state {

namespace {

// No clock shows so much, and numbers can go on from here.
constexpr std::uint64_t kHighestFloor = std::uint64_t{1} << 62;

// Lua prints 14 digits of a number, so APISIX and other clients of etcd fail with larger revisions. Counting
// 2^16 a second from this Unix time stays below the limit until 2072.
constexpr std::uint64_t kMaxShortRevision = 100'000'000'000'000;
constexpr std::uint64_t kRevisionEpoch = 1'700'000'000;
constexpr std::uint16_t kShortRevisionsLevel = level::kLeaseOrder;
constexpr unsigned kRevisionBits = 16;
constexpr unsigned kFloorBits = 20;

/// The time from `unix_seconds` to `floor`, in 2^`bits` parts of a second.
std::uint64_t ticks_since(std::uint64_t unix_seconds, std::uint64_t floor, unsigned bits) {
  const std::uint64_t now = floor >> (kFloorBits - bits);
  return now - std::min(now, unix_seconds << bits);
}

/// Both terms grow with the clock, so two restores of one backup never start at the same revision.
/// Ref: docs/internals/design.md#restore
std::uint64_t short_revision(std::uint64_t revision, std::uint64_t backup_made, std::uint64_t floor) {
  const std::uint64_t age = HOLDFAST_SEEDED_BUG(restore_jump_ignores_the_clock)
                                ? 0
                                : ticks_since(std::max(backup_made, kRevisionEpoch), floor, kRevisionBits);
  return std::max(revision + limits::kRestoreJump + age, ticks_since(kRevisionEpoch, floor, kRevisionBits));
}

/// Replaces the pause of a backup that was made during an earlier restore.
void pause_locks(milliseconds pause, Tables& tables) {
  if (pause <= milliseconds(0) && !tables.locks.paused_until()) return;
  tables.locks.pause(lock::later(tables.time, std::clamp(pause, milliseconds(1), kMaxLockPause)));
}

void record_restore(WallTime last_change, Tables& tables) {
  timeline::Event event{timeline::Type::kClusterRestored, timeline::Cause::kOperator};
  if (last_change != WallTime(0)) {
    const milliseconds lost = std::max(tables.wall_time - last_change, milliseconds(1));
    const milliseconds unit(lost < std::chrono::minutes(2) ? 1000 : 60'000);
    const milliseconds rounded_up = lock::later(lost, (unit - lost % unit) % unit);
    event.detail = "any changes and events of the preceding " + duration_text(rounded_up) + " are lost";
    tables.timeline.mark_incomplete(tables.wall_time);
  }
  tables.record(std::move(event));
}

}  // namespace

Reply OperationTraits<BeginRestored>::apply(const BeginRestored& begin, Tables& tables) {
  const std::uint64_t backup_made = std::exchange(tables.backup_made, 0);
  if (backup_made == 0) return Done{tables.revision};
  const std::uint64_t floor = std::min(begin.floor, kHighestFloor);
  const bool counts_age = level_of(begin) >= level::kLockPause && backup_made != kEtcdSnapshotTime &&
                          !HOLDFAST_SEEDED_BUG(token_jump_ignores_the_clock);
  const std::uint64_t age = counts_age ? ticks_since(backup_made, floor, kFloorBits) : 0;
  const auto raised = [floor, age](std::uint64_t number) {
    return std::max(number + limits::kRestoreJump + age, floor);
  };
  const std::uint64_t revision = tables.revision.value();
  const bool stays_short = tables.feature_level >= kShortRevisionsLevel && revision <= kMaxShortRevision;
  tables.revision = Revision(stays_short ? short_revision(revision, backup_made, floor) : raised(revision));
  std::uint64_t token = raised(tables.locks.last_token().value());
  if (counts_age) {
    // Tokens are as far ahead of their clock as revisions are, so --restore-min-revision raises both.
    const std::uint64_t clock = stays_short ? ticks_since(kRevisionEpoch, floor, kRevisionBits) : floor;
    token = std::max(token, floor + (tables.revision.value() - clock));
  }
  if (!HOLDFAST_SEEDED_BUG(restored_tokens_count_on)) tables.locks.load_last_token(Token(token));
  tables.first_watchable = tables.first_with_values = tables.at();
  tables.history_marks.begin(tables.at(), tables.time);
  if (level_of(begin) > tables.feature_level)
    static_cast<void>(OperationTraits<RaiseFeatureLevel>::apply({level_of(begin)}, tables));
  tables.history_began_empty = tables.feature_level >= level::kLockPause;
  pause_locks(begin.lock_pause, tables);
  record_restore(begin.last_change, tables);
  return Done{tables.revision};
}

}  // namespace holdfast::state
