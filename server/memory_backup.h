#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>

#include "base/result.h"
#include "state/machine.h"
#include "storage/backup/backup_file.h"

namespace holdfast::server {

/// The state in memory, as the source of a backup when the checkpoint is damaged or gone.
/// Thread: constructed on the loop, and then used by any one thread.
class MemoryBackup {
 public:
  /// See storage::BackupOptions::go_on.
  using GoOn = std::function<Result<void>()>;

  /// `spare_bytes`: the memory that the process may still use.
  MemoryBackup(const state::Machine& machine, std::uint64_t spare_bytes);

  /// Errors: as storage::write_backup().
  Result<storage::BackupFacts> write(const storage::Location& file, const GoOn& go_on) const;
  /// Writes to a new private directory, in the first temporary directory in which the backup fits, or else in
  /// `backup_directory`. Never writes below `data_directory`. Sets `file`, whose directory the caller
  /// removes. Errors: those of `go_on`; kStorage, with the reason for each directory.
  Result<storage::BackupFacts> write_outside(const std::filesystem::path& data_directory,
                                             const std::filesystem::path& backup_directory,
                                             storage::Location& file, const GoOn& go_on) const;

 private:
  Result<storage::BackupFacts> write_below(const std::filesystem::path& parent, storage::Location& file,
                                           const GoOn& go_on) const;

  state::RowSource rows_;
  Index applied_;
  std::uint64_t spare_bytes_;  // beside rows_
};

}  // namespace holdfast::server
