#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "state/machine.h"
#include "storage/backup/backup_file.h"

namespace holdfast::server {

/// By this machine's clock, since 1970.
WallTime unix_time();
std::uint64_t unix_seconds();

/// storage::write_backup() of a pinned checkpoint, which is only read. `go_on`: see storage::BackupOptions.
Result<storage::BackupFacts> write_backup(const storage::Location& checkpoint,
                                          const storage::Location& backup,
                                          std::function<Result<void>()> go_on);

/// The same of a member's own checkpoint, which belongs to `data_id`, and of what `machine` has applied since
/// it was loaded from there.
Result<storage::BackupFacts> write_backup(const storage::Location& checkpoint, const std::string& data_id,
                                          state::Machine& machine, const storage::Location& backup);

/// Sets the revision of a checkpoint that was just restored, and is at `applied`.
Result<void> raise_revision(const storage::Location& checkpoint, Index applied, Revision revision);

}  // namespace holdfast::server
