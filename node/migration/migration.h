#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/logging.h"
#include "base/result.h"
#include "base/time.h"
#include "node/options.h"
#include "node/proposals.h"
#include "raft/types.h"
#include "state/machine.h"

/// The commands that bring a new cluster, a restored backup or the data of an older release into the state in
/// which clients are served. Ref: docs/internals/design.md#migration
///
///     backup:       users, BeginRestored ---+
///     new cluster:  users ------------------+--> RaiseFeatureLevel --> serves clients
///     older data:   ------------------------+
///
/// The replicated state shows which commands are missing, so any leader can continue a migration.
namespace holdfast::node {

/// While this is true, a member serves no clients, and a leader proposes only the migration.
inline bool needs_migration(const state::Machine& machine) {
  return machine.feature_level() < kOldestServedLevel || machine.backup_made() != 0;
}

/// `log`: the entries of the member's log, which may have raised the level of `checkpoint`.
/// Errors: kInvalidArgument if the migration would prevent the return to the release that wrote the data.
Result<void> check_can_hold_level(const state::Machine& checkpoint, std::span<const raft::Entry> log);

class Migration {
 public:
  Migration(const Options& options, const state::Machine& machine, Proposals& proposals, LogSink& logging)
      : options_(options), machine_(machine), proposals_(proposals), logging_(logging) {}

  /// Queues the next commands, which must be proposed together.
  /// Requires: this member leads and has applied its no-op, needs_migration(), and not is_in_progress().
  void queue_next(WallTime now);
  /// The fate of the commands of the last queue_next() is still open.
  bool is_in_progress() const { return undecided_ > 0; }

 private:
  std::vector<state::Operation> next_commands(WallTime now);
  std::vector<state::Operation> restore_commands(WallTime now);

  const Options& options_;
  const state::Machine& machine_;
  Proposals& proposals_;
  LogSink& logging_;
  std::size_t undecided_ = 0;
  std::optional<milliseconds> lock_pause_;  // decided and logged once
};

}  // namespace holdfast::node
