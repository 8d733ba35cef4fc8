#include "storage/backup/backup_writer.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "storage/backup/backup_file.h"
#include "storage/checkpoint/checkpoint_database.h"
#include "storage/files.h"
#include "storage/sqlite/failure.h"
#include "storage/sqlite/pragmas.h"

namespace holdfast::storage {
namespace {

// In memory at once, and between two questions whether to go on.
constexpr std::size_t kBatchBytes = 1 << 20;
constexpr std::size_t kChangesBytes = 32 << 20;
constexpr std::size_t kCellBytes = sizeof(Cell);
constexpr std::size_t kRemovedRowsPerBatch = 1024;

/// A checkpoint that no data directory owns: it becomes part of the one that opens it.
constexpr const char* kNobody = "";

std::size_t bytes_of(const Row& row) { return row.size() * kCellBytes + text_bytes(row); }

/// One that is being written, batch by batch, each in a transaction of its own: so its write-ahead log stays
/// small.
class Target {
 public:
  explicit Target(const BackupOptions& options)
      : options_(options), checkpoint_(options.backup, options.tables, kNobody) {
    // A backup's feature level is above the first release's.
    if (!checkpoint_.state().applied) checkpoint_.begin_shrinkable();
    // A small batch of scattered rows can change many pages.
    checkpoint_.ask_before_growing([this] { return options_.go_on().has_value(); });
  }

  Result<void> add(RowChange row) {
    bytes_ += bytes_of(row.cells) + row.value.bytes.size();
    batch_.push_back(std::move(row));
    return bytes_ < kBatchBytes ? Result<void>() : flush();
  }
  Result<void> add(std::vector<RowChange> rows) {
    for (RowChange& row : rows) {
      const bool is_range = row.removed && row.cells.size() > options_.tables[row.table].key_columns;
      if (auto added = is_range ? remove_range(row) : add(std::move(row)); !added) return added;
    }
    return {};
  }
  /// `applied` is set only for the last batch.
  Result<void> flush(Index applied = {}) {
    bytes_ = 0;
    checkpoint_.write(std::exchange(batch_, {}), {});
    checkpoint_.commit(std::max(applied, checkpoint_.state().applied));
    checkpoint_.checkpoint_wal(WalCheckpoint::kPassive);
    return options_.go_on();
  }
  void finish() { checkpoint_.checkpoint_wal(WalCheckpoint::kTruncate); }

 private:
  Result<void> remove_range(const RowChange& range) {
    for (;;) {
      checkpoint_.write(std::exchange(batch_, {}), {});
      std::vector<Row> rows =
          checkpoint_.read_range(range.table, {range.cells[0]}, {range.cells[1]}, kRemovedRowsPerBatch);
      if (rows.empty()) return {};
      for (Row& row : rows) {
        bytes_ += bytes_of(row);
        if (auto added = add(RowChange{range.table, true, {std::move(row[0])}}); !added) return added;
      }
    }
  }

  const BackupOptions& options_;
  CheckpointDatabase checkpoint_;
  std::vector<RowChange> batch_;
  std::size_t bytes_ = 0;
};

std::unique_ptr<CheckpointDatabase> open_source(const BackupOptions& options) {
  if (options.data_id.empty())
    return std::make_unique<CheckpointDatabase>(options.checkpoint, options.tables);
  return std::make_unique<CheckpointDatabase>(options.checkpoint, options.tables, options.data_id);
}

Result<void> copy_rows(const BackupOptions& options, CheckpointDatabase& checkpoint, BackupContent& content) {
  Target backup(options);
  auto done = checkpoint.load([&](std::size_t table, const Row& row) -> Result<void> {
    const Result<bool> is_kept = content.take(table, row);
    if (!is_kept) return fail(is_kept.error());
    return *is_kept ? backup.add(RowChange{table, false, row}) : Result<void>();
  });
  if (done) done = backup.flush();
  if (!done) return done;
  std::size_t unchecked_bytes = 0;
  done = checkpoint.load_history(content.history_wanted(), [&](const node::HistoryRow& row) -> Result<void> {
    if (auto added = content.add_history(row.changes); !added) return added;
    if (content.bytes() >= kChangesBytes) return backup.add(content.take_changes());
    unchecked_bytes += row.changes.size();
    if (unchecked_bytes < kBatchBytes) return {};
    unchecked_bytes = 0;
    return options.go_on();
  });
  if (!done) return done;
  auto rest = content.finish();
  if (!rest) return fail(rest.error());
  done = backup.add(*std::move(rest));
  if (done) done = backup.flush(content.applied());
  if (done) backup.finish();
  return done;
}

/// Copies the large values that the finished rows refer to. An incomplete backup is discarded, so they are
/// written without a journal.
Result<void> copy_values(const BackupOptions& options, CheckpointDatabase& checkpoint) {
  Connection backup(options.backup.path, options.backup.vfs, kBatchBytes);
  hold_exclusively(backup);
  std::vector<ValueId> ids = referenced_values(backup);
  if (ids.empty()) return {};
  std::ranges::sort(ids);
  backup.execute("PRAGMA journal_mode=OFF");
  LargeValueTable values(backup);
  Transaction transaction(backup);
  std::size_t unchecked_bytes = 0;
  for (const ValueId id : ids) {
    const Result<Blob> value = checkpoint.read_value(id);
    if (!value) {
      const Result<void> allowed = options.go_on();  // a revoked pin explains the error
      return fail(allowed ? value.error() : allowed.error());
    }
    values.add({id, *value});
    unchecked_bytes += value->size();
    if (unchecked_bytes < kBatchBytes) continue;
    unchecked_bytes = 0;
    if (auto allowed = options.go_on(); !allowed) return allowed;
  }
  transaction.commit();
  return options.go_on();
}

Result<void> copy_checkpoint(const BackupOptions& options, BackupContent& content) {
  const std::unique_ptr<CheckpointDatabase> checkpoint = open_source(options);
  if (auto copied = copy_rows(options, *checkpoint, content); !copied) return copied;
  return copy_values(options, *checkpoint);
}

Result<void> add_rows(const BackupOptions& options, Index applied,
                      const std::function<Result<void>(const AddRow&)>& produce) {
  Target target(options);
  auto written = produce([&target](RowChange row) { return target.add(std::move(row)); });
  if (written) written = target.flush(applied);
  if (written) target.finish();
  return written;
}

Result<BackupFacts> write_whole(const BackupOptions& options, const std::function<Result<void>()>& fill) {
  try {
    if (auto allowed = options.go_on(); !allowed) return fail(allowed.error());
    if (auto filled = fill(); !filled) return fail(filled.error());
    seal_backup(options.backup);
    return read_backup(options.backup.path);
  } catch (const DiskFull&) {
    if (auto allowed = options.go_on(); !allowed) return fail(allowed.error());
    return fail(Errc::kStorage, "not enough disk space to write the backup \"" + options.backup.path +
                                    "\"; free some space and try again");
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

Result<BackupFacts> write_or_remove(const BackupOptions& options, const std::function<Result<void>()>& fill) {
  remove_backup(options.backup);  // a crash may have left its write-ahead log alone
  Result<BackupFacts> facts = write_whole(options, fill);
  if (!facts) remove_backup(options.backup);
  return facts;
}

}  // namespace

Result<BackupFacts> write_backup(const BackupOptions& options, BackupContent& content) {
  return write_or_remove(options, [&] { return copy_checkpoint(options, content); });
}

Result<BackupFacts> write_backup(const BackupOptions& options, Index applied,
                                 const std::function<Result<void>(const AddRow&)>& produce) {
  return write_or_remove(options, [&] { return add_rows(options, applied, produce); });
}

Result<void> write_rows(const Location& checkpoint, const std::vector<TableDescription>& tables,
                        Index applied, const std::function<Result<void>(const AddRow&)>& produce) {
  const BackupOptions options{{}, kNobody, checkpoint, tables, [] { return Result<void>(); }};
  try {
    if (auto written = add_rows(options, applied, produce); !written) return written;
    SystemFiles system_files;
    Files& files = checkpoint.files != nullptr ? *checkpoint.files : system_files;
    files.sync_directory(std::filesystem::path(checkpoint.path).parent_path().string());
    return {};
  } catch (const DiskFull&) {
    remove_backup(checkpoint);
    return fail(Errc::kStorage,
                "not enough disk space to write \"" + checkpoint.path + "\"; free some space");
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

}  // namespace holdfast::storage
