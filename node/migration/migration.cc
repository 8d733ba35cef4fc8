#include "node/migration/migration.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/seeded_bug.h"
#include "node/migration/lock_pause.h"
#include "node/migration/user_setup.h"

namespace holdfast::node {

namespace {

/// The Unix time in 2^20 parts of a second. The fraction counts too, because two restores at one revision
/// would look like one history to a watch. Ref: docs/internals/design.md#restore
std::uint64_t restore_floor(WallTime now) {
  constexpr unsigned kSecondBits = 20;
  const std::uint64_t time = count_of(now);
  return (time / 1000 << kSecondBits) + (time % 1000 << kSecondBits) / 1000;
}

}  // namespace

Result<void> check_can_hold_level(const state::Machine& checkpoint, std::span<const raft::Entry> log) {
  std::uint16_t stored = checkpoint.feature_level();
  if (stored >= kOldestServedLevel || checkpoint.backup_made() == state::kEtcdSnapshotTime) return {};
  for (const raft::Entry& entry : log) {
    if (entry.kind != raft::EntryKind::kCommand) continue;
    const Result<state::Command> command = state::decode(entry.payload);
    if (!command) continue;  // the member reports such an entry when it applies the entry
    if (const auto* const raise = std::get_if<state::RaiseFeatureLevel>(&command->operation))
      stored = std::max(stored, raise->level);
  }
  const bool is_new =
      is_new_cluster(checkpoint) && (stored == state::level::kFirst || stored == state::level::kUsers);
  if (is_new || stored >= kOldestServedLevel) return {};
  return fail(Errc::kInvalidArgument,
              "--hold-feature-level cannot keep this data at feature level " + std::to_string(stored) +
                  ", because this version serves clients only from level " +
                  std::to_string(kOldestServedLevel) +
                  " on, which older releases cannot open; back up the data, stop all members, and start "
                  "them without the option");
}

void Migration::queue_next(WallTime now) {
  for (state::Operation& operation : next_commands(now)) {
    // The cluster's time stands still, so that no lease or waiter loses time during the migration.
    Result<Blob> command = state::encode({state::Stamp(), machine_.time(), std::move(operation), now});
    INVARIANT(command, "a number or a user fits an entry");
    ++undecided_;
    proposals_.add(*std::move(command), kNever, {}, [this](const state::Reply&) { --undecided_; }, false);
  }
}

/// The rise needs only a quorum. A member that does not support the level cannot connect, so Raft treats that
/// member as partitioned.
std::vector<state::Operation> Migration::next_commands(WallTime now) {
  const bool rises_first =
      HOLDFAST_SEEDED_BUG(level_rises_before_the_restore) && machine_.feature_level() < kOldestServedLevel;
  // BeginRestored chooses the revision by the level of the backup.
  if (machine_.backup_made() != 0 && !rises_first) return restore_commands(now);
  if (options_.initial_users && is_new_cluster(machine_)) {
    if (auto command = next_setup_command(*options_.initial_users, machine_)) return {*std::move(command)};
  }
  return {state::RaiseFeatureLevel{kOldestServedLevel}};
}

std::vector<state::Operation> Migration::restore_commands(WallTime now) {
  std::vector<state::Operation> commands;
  if (options_.initial_users) {
    for (auth::Change& change : changes_before_restore(*options_.initial_users, machine_))
      commands.emplace_back(std::move(change));
  }
  if (!lock_pause_) lock_pause_ = decide_lock_pause(options_, machine_, logging_);
  commands.emplace_back(state::BeginRestored{restore_floor(now), *lock_pause_, machine_.wall_time()});
  return commands;
}

}  // namespace holdfast::node
