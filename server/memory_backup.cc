#include "server/memory_backup.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/text.h"
#include "server/start/write_backup.h"
#include "state/backup_rows.h"
#include "state/memory_use.h"
#include "state/rows.h"
#include "storage/backup/backup_writer.h"

namespace holdfast::server {

namespace {

// For a batch of rows and its write-ahead log.
constexpr std::uint64_t kBackupWriterBytes = 8 << 20;

std::uint64_t copied_rows_bytes(const state::Machine& machine) {
  const state::MemoryUse use = state::memory_use(machine.tables());
  return use.total() - use.keys - use.history + machine.config().all().size() * sizeof(config::KeyValue) +
         machine.tables().timeline.max_bytes();
}

/// Such files count toward the memory limit of a container.
bool stores_files_in_memory(const std::filesystem::path& directory) {
  struct statfs facts {};
  return ::statfs(directory.c_str(), &facts) == 0 && facts.f_type == TMPFS_MAGIC;
}

bool is_in_directory(const std::filesystem::path& path, const std::filesystem::path& directory) {
  std::error_code ignored;
  const std::filesystem::path relative = std::filesystem::relative(path, directory, ignored);
  return !relative.empty() && *relative.begin() != "..";
}

Result<void> add_backup_rows(const state::RowSource& source, const storage::AddRow& add) {
  state::BackupRows backup(unix_seconds());
  Result<void> added = source([&](RowChange row) -> Result<void> {
    const Result<bool> is_kept = backup.take(row.table, row.cells);
    if (!is_kept) return fail(is_kept.error());
    return *is_kept ? add(std::move(row)) : Result<void>();
  });
  if (!added) return added;
  auto meta = backup.finish();
  if (!meta) return fail(meta.error());
  for (RowChange& row : *meta) {
    if (added) added = add(std::move(row));
  }
  return added;
}

}  // namespace

MemoryBackup::MemoryBackup(const state::Machine& machine, std::uint64_t spare_bytes)
    : rows_(machine.copy_rows()),
      applied_(machine.applied()),
      spare_bytes_(spare_bytes - std::min(spare_bytes, copied_rows_bytes(machine) + kBackupWriterBytes)) {}

Result<storage::BackupFacts> MemoryBackup::write(const storage::Location& file, const GoOn& go_on) const {
  return storage::write_backup({{}, "", file, state::table_descriptions(), go_on}, applied_,
                               [this](const storage::AddRow& add) { return add_backup_rows(rows_, add); });
}

Result<storage::BackupFacts> MemoryBackup::write_outside(const std::filesystem::path& data_directory,
                                                         const std::filesystem::path& backup_directory,
                                                         storage::Location& file, const GoOn& go_on) const {
  const char* const configured = std::getenv("TMPDIR");
  // A read-only container may only have /dev/shm. The backup directory is last, because it can hang.
  const std::vector<std::filesystem::path> parents = {configured != nullptr ? configured : "", "/var/tmp",
                                                      "/tmp", "/dev/shm", backup_directory};
  std::vector<std::string> failures;
  for (const std::filesystem::path& parent : parents) {
    if (parent.empty() || is_in_directory(parent, data_directory)) continue;
    auto facts = write_below(parent, file, go_on);
    if (facts || facts.error().code != Errc::kStorage) return facts;
    failures.push_back(parent.string() + " (" + facts.error().message + ")");
  }
  return fail(Errc::kStorage,
              "the member needs a temporary file for the backup; keep the member running, and make space in "
              "one of its directories: " +
                  joined(failures, ", "));
}

Result<storage::BackupFacts> MemoryBackup::write_below(const std::filesystem::path& parent,
                                                       storage::Location& file, const GoOn& go_on) const {
  std::string directory = (parent / "holdfast-backup-XXXXXX").string();
  if (::mkdtemp(directory.data()) == nullptr)
    return fail(Errc::kStorage, std::system_category().message(errno));
  const storage::Location attempt{directory + "/backup.db", "", nullptr};
  const std::uint64_t limit = stores_files_in_memory(parent) ? spare_bytes_ : UINT64_MAX;
  std::error_code error;
  auto facts = write(attempt, [&]() -> Result<void> {
    if (std::filesystem::file_size(attempt.path, error) <= limit || error) return go_on();
    return fail(Errc::kStorage, "its files are in memory, and the memory limit leaves " + size_text(limit));
  });
  if (facts) {
    file = attempt;
  } else {
    std::filesystem::remove(directory, error);
  }
  return facts;
}

}  // namespace holdfast::server
