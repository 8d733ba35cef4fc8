#pragma once

#include <optional>
#include <string>

#include "base/logging.h"
#include "base/result.h"
#include "server/options/options.h"
#include "server/start/lobby.h"
#include "server/start/new_member.h"
#include "storage/log/log_store.h"

/// --empty-start. A cluster that has lost all its data looks like a new cluster, except for its backups. A
/// new cluster needs every initial member, so one member that has backups can hold back the others.
namespace holdfast::server {

/// For a process that is about to become an initial member. Returns: the reason to wait instead, if any.
std::optional<std::string> why_not_start_empty(const Options& options);

/// Returns: a warning if --backup-dir shows that a cluster was restored after the backup at revision
/// `restored` was saved. Restoring that backup again would discard everything since.
std::optional<std::string> describe_later_restore(const Options& options, Revision restored);

/// For an initial member of a static cluster. Waits while why_not_start_empty() has a reason, unless another
/// member of `options.cluster` has data: no empty cluster can start then. Errors: as Lobby::open().
Result<void> await_empty_start(const Options& options, Lobby& lobby);

/// For a process that has become an initial member.
void warn_of_empty_start(const Options& options, const std::optional<Backup>& backup, LogSink& logging);

/// With automatic membership, whether --restore replaces the bootstrap of an empty cluster that this member
/// has not seen start. A member without backups is in that state while another member waits.
bool abandons_empty_start(const Options& options, const storage::SqliteLogStore& log);

}  // namespace holdfast::server
