#include "server/start/etcd_import.h"

#include <filesystem>
#include <memory>
#include <string>

#include "base/digest.h"
#include "base/text.h"
#include "config/config_table.h"
#include "config/key_memory.h"
#include "lease/lease_table.h"
#include "server/import/etcd_contents.h"
#include "server/import/etcd_rows.h"
#include "server/import/snapshot_file.h"
#include "server/memory_budget.h"
#include "server/start/backup_rules.h"
#include "state/feature_level.h"
#include "state/rows.h"
#include "storage/backup/backup_writer.h"

namespace holdfast::server {

namespace {

constexpr const char* kEtcdMarkFile = "etcd-mark";  // Ref: docs/internals/formats/log.md

/// A member above its quota would start, and then reject every put.
Result<void> check_import_fits(const Options& options, const EtcdContents& contents) {
  std::uint64_t bytes = contents.lease_ttls.size() * lease::kLeaseMemoryBytes + contents.auth.memory_bytes();
  for (const auto& [name, key] : contents.keys) {
    bytes += config::memory_bytes(name.size(), key.value_bytes, bool(key.lease));
    if (key.value_bytes >= config::ConfigTable::kLargeValueBytes)
      bytes -= config::uncounted_bytes(key.value_bytes);
  }
  const MemoryBudget budget = choose_memory_budget(options.max_memory, read_system_memory());
  if (budget.limit.quota_bytes == 0 || bytes <= budget.limit.quota_bytes) return {};
  constexpr std::uint64_t kStep = 64 * limits::kMiB;
  std::uint64_t needed = kStep;
  while (choose_memory_budget(needed, {}).limit.quota_bytes < bytes) needed += kStep;
  return fail(Errc::kInvalidArgument,
              "needs a memory limit of at least " + std::to_string(needed / limits::kMiB) +
                  "MiB, plus room to grow, but the limit is " + size_text(budget.limit.process_bytes) + " (" +
                  std::string(budget.source) +
                  "); raise the limit, or delete keys in etcd and save another snapshot");
}

}  // namespace

Result<Backup> read_etcd_backup(const Options& options) {
  const auto file = open_etcd_snapshot(options.restore);
  if (!file) return snapshot_error(options.restore, file.error());
  const auto contents = std::make_shared<EtcdContents>();
  if (auto read = read_etcd_contents(file->read, file->bytes, *contents); !read)
    return snapshot_error(options.restore, read.error());
  if (contents->losses.count != 0 && !options.restoring.allows_losses) {
    return snapshot_error(
        options.restore,
        {Errc::kInvalidArgument,
         "has parts that cannot be imported: " + contents->losses.text() +
             "; correct them in etcd and save another snapshot, or pass --restore-partial on "
             "every member to import the rest"});
  }
  if (auto fits = check_import_fits(options, *contents); !fits)
    return snapshot_error(options.restore, fits.error());
  storage::BackupFacts facts;
  facts.size = limits::kMiB;
  for (const auto& [name, key] : contents->keys) facts.size += key.record.size;
  facts.digest = snapshot_digest(file->sha256);
  facts.feature_level = state::level::kLargeValues;
  facts.applied = kImportedIndex;
  facts.revision = contents->revision;
  facts.keys = contents->keys.size();
  facts.leases = contents->lease_ttls.size();
  return Backup{options.restore, facts, contents};
}

std::string snapshot_digest(const std::string& sha256) {
  std::string digest;
  for (const char byte : sha256.substr(0, 12)) digest += hex(static_cast<unsigned char>(byte), 2);
  return digest;
}

Result<void> write_etcd_checkpoint(const Backup& backup, const storage::Location& to, LogSink& logging) {
  if (backup.etcd->losses.count != 0)
    logging.write(LogLevel::kWarn, "restore_partial", {{"left_out", backup.etcd->losses.text()}});
  storage::remove_backup(to);  // an interrupted start may have left a part
  return storage::write_rows(
      to, state::table_descriptions(), kImportedIndex, [&backup](const storage::AddRow& add) -> Result<void> {
        const auto produced = produce_etcd_rows(*backup.etcd, Digest().add(backup.facts.digest).value(), add);
        return produced ? produced : snapshot_error(backup.file, produced.error());
      });
}

Result<void> record_etcd_data(storage::DataDirectory& directory) {
  const std::string mark = etcd_database_mark(directory.path() / kEtcdDatabase);
  return mark.empty() ? directory.remove_file(kEtcdMarkFile) : directory.write_text(kEtcdMarkFile, mark);
}

Result<bool> has_etcd_run(storage::DataDirectory& directory) {
  const auto recorded = directory.read_text(kEtcdMarkFile);
  if (!recorded) return fail(recorded.error());
  const std::string mark = etcd_database_mark(directory.path() / kEtcdDatabase);
  return !recorded->empty() && !mark.empty() && mark != *recorded;
}

}  // namespace holdfast::server
