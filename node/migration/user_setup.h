#pragma once

#include <optional>
#include <vector>

#include "node/initial_users.h"
#include "state/command.h"
#include "state/machine.h"

/// The commands by which a leader creates the initial users. Pure.
///
///     new cluster   level 1 --raise--> level 7 --users, enable--> level 7 --raise--> serves clients
///     restored      the backup's state --users, enable, passwords--> BeginRestored --> serves clients
///
/// Each sequence ends with a command that a cluster applies once and that cannot be undone. The replicated
/// state therefore shows whether the setup is complete, and any leader can continue an interrupted setup.
/// Ref: docs/internals/design.md#initial-users
namespace holdfast::node {

/// Whether the cluster was bootstrapped empty and has not reached the feature level of a release yet.
bool is_new_cluster(const state::Machine& machine);

/// Whether the initial users may be missing from this state.
inline bool precedes_user_setup(const state::Machine& machine) {
  return machine.backup_made() != 0 || is_new_cluster(machine);
}

/// Returns: the next command, or nothing if only the last rise is missing. Requires: is_new_cluster().
std::optional<state::Operation> next_setup_command(const InitialUsers& users, const state::Machine& machine);

/// Returns: the changes to propose before BeginRestored, in order. Requires: the state is a backup's.
std::vector<auth::Change> changes_before_restore(const InitialUsers& users, const state::Machine& machine);

}  // namespace holdfast::node
