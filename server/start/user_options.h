#pragma once

#include <optional>

#include "base/result.h"
#include "node/initial_users.h"
#include "node/node.h"
#include "server/options/options.h"
#include "server/start/boot.h"

namespace holdfast::server {

/// Hashes the passwords of the options. `machine`: the state that the member starts with.
/// Returns: nothing if the options name no users, if the state is past their setup, or if the cluster was
/// forced from a survivor, which continues an existing cluster. Errors: as hash_password_now().
Result<std::optional<node::InitialUsers>> initial_users(const Options& options, const Disk& disk,
                                                        const state::Machine& machine);

/// Returns: whether the member has the condition node::kAwaitsUsers or node::kMigrating.
bool warn_if_not_serving(const node::Node& node, LogSink& logging);

/// Warns if the options name initial users, but the cluster does not enforce authentication.
void warn_of_disabled_authentication(const Options& options, const state::Machine& machine, LogSink& logging);

}  // namespace holdfast::server
