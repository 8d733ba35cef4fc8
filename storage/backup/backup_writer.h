#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/rows.h"
#include "storage/backup/backup_file.h"

namespace holdfast::storage {

/// What a backup has of a checkpoint's rows: state/backup_rows.h, whose functions these are.
class BackupContent {
 public:
  virtual ~BackupContent() = default;
  virtual Result<bool> take(std::size_t table, const Row& row) = 0;
  virtual Revision history_wanted() const = 0;
  virtual Result<void> add_history(const Blob& pack) = 0;
  virtual std::size_t bytes() const = 0;
  virtual std::vector<RowChange> take_changes() = 0;
  virtual Result<std::vector<RowChange>> finish() = 0;
  virtual Index applied() const = 0;
};

struct BackupOptions {
  Location checkpoint;                   ///< not open elsewhere, unless it is pinned
  std::string data_id;                   ///< that it belongs to; empty: it is pinned, and is only read
  Location backup;                       ///< no such file is there
  std::vector<TableDescription> tables;  ///< state::table_descriptions()
  std::function<Result<void>()> go_on;   ///< called about once a MiB; an error aborts the backup
};

/// Writes a backup of a checkpoint and reads it once more to be sure of it. Durable when it returns, but for
/// its name in the directory. Errors: those of `content` and `go_on`;
/// kStorage, kCorrupt; then no backup is left. Thread: any; it takes seconds for a large state.
Result<BackupFacts> write_backup(const BackupOptions& options, BackupContent& content);

using AddRow = std::function<Result<void>(RowChange)>;

/// As above, for the rows that `produce` adds. Ignores BackupOptions::checkpoint.
Result<BackupFacts> write_backup(const BackupOptions& options, Index applied,
                                 const std::function<Result<void>(const AddRow&)>& produce);

/// Adds rows to a checkpoint that no data directory owns yet, and creates the checkpoint if it is missing.
/// Durable when it returns, with its name. After an error or a crash, the file must be discarded.
/// Errors: those of `produce`; kStorage.
Result<void> write_rows(const Location& checkpoint, const std::vector<TableDescription>& tables,
                        Index applied, const std::function<Result<void>(const AddRow&)>& produce);

}  // namespace holdfast::storage
