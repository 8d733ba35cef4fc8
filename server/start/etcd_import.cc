#include "server/start/etcd_import.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>

#include "base/digest.h"
#include "base/text.h"
#include "config/config_table.h"
#include "config/key_memory.h"
#include "lease/lease_table.h"
#include "server/import/etcd_contents.h"
#include "server/import/etcd_rows.h"
#include "server/import/snapshot_file.h"
#include "server/memory_budget.h"
#include "server/start/identity.h"
#include "state/feature_level.h"
#include "state/rows.h"
#include "storage/backup/backup_writer.h"
#include "storage/file_names.h"

namespace holdfast::server {

namespace {

constexpr const char* kEtcdDatabase = "member/snap/db";
constexpr const char* kEtcdMarkFile = "etcd-mark";  // Ref: docs/internals/formats/log.md

tl::unexpected<Error> snapshot_error(const std::filesystem::path& file, const Error& error) {
  return fail(error.code, "the etcd snapshot \"" + file.string() + "\" " + error.message);
}

bool is_same_member(const EtcdMember& voter, const raft::Member& founder) {
  const auto is_founders_address = [&founder](const std::string& url) {
    return equals_ignoring_case(PastedEndpoint(url).address, founder.peer_address);
  };
  return (voter.name.empty() || voter.name == founder.name) &&
         std::ranges::any_of(voter.peer_urls, is_founders_address);
}

/// In the form of etcd's --initial-cluster.
std::string etcd_member_list(const std::vector<EtcdMember>& voters) {
  std::vector<std::string> entries;
  entries.reserve(voters.size());
  for (const EtcdMember& voter : voters)
    entries.push_back((voter.name.empty() ? "NAME" : voter.name) + "=" +
                      (voter.peer_urls.empty() ? "URL" : voter.peer_urls[0]));
  std::ranges::sort(entries);
  return abbreviated(joined(entries, ","), 2048);
}

/// As long as the digest of a backup.
std::string snapshot_digest(const std::string& sha256) {
  std::string digest;
  for (const char byte : sha256.substr(0, 12)) digest += hex(static_cast<unsigned char>(byte), 2);
  return digest;
}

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

Result<void> check_etcd_members(const Options& options, const Backup& backup,
                                const std::vector<raft::Member>& founders) {
  if (!backup.etcd || options.restoring.allows_other_members) return {};
  const std::vector<EtcdMember>& voters = backup.etcd->voters;
  if (std::ranges::all_of(voters,
                          [&](const EtcdMember& voter) {
                            return std::ranges::any_of(founders, [&](const auto& founder) {
                              return is_same_member(voter, founder);
                            });
                          }) &&
      voters.size() == founders.size())
    return {};
  std::vector<std::string> listed;
  listed.reserve(founders.size());
  for (const raft::Member& founder : founders) listed.push_back(founder.name + "=" + founder.peer_address);
  return snapshot_error(
      backup.file,
      {Errc::kInvalidArgument,
       "has the members " + etcd_member_list(voters) + ", but this member would bootstrap a cluster of " +
           joined(listed, ",") +
           "; give every member the snapshot's complete list (--initial-cluster with etcd's flags, otherwise "
           "--cluster), or pass --restore-other-members if the new cluster is meant to have other members"});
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

Result<void> check_no_etcd_data(const Options& options) {
  std::error_code error;
  const auto has = [&](const char* name) { return std::filesystem::exists(options.data_dir / name, error); };
  if (!options.restore.empty() || !(has(kEtcdDatabase) || has("member/wal"))) return {};
  const bool may_join = !options.join.empty() || !options.automatic.address.empty();
  // This directory has been migrated before, and its member is being replaced.
  if (may_join && has(storage::kSetAside)) return {};
  return fail(
      Errc::kInvalidArgument,
      "the data directory \"" + options.data_dir.string() +
          "\" contains etcd's data, and this member would start without it; to migrate, stop the "
          "writers, run \"etcdctl snapshot save FILE\" while etcd is running, stop etcd, and start "
          "every member with --restore FILE (see docs/compatibility/etcd-migration.md); if you do not "
          "need that data, move \"" +
          (options.data_dir / "member").string() + "\" elsewhere");
}

Result<void> record_etcd_data(storage::DataDirectory& directory) {
  const std::string mark = etcd_database_mark(directory.path() / kEtcdDatabase);
  return mark.empty() ? directory.remove_file(kEtcdMarkFile) : directory.write_text(kEtcdMarkFile, mark);
}

Result<void> check_import_is_current(const Options& options, const storage::Identity& identity,
                                     storage::DataDirectory& directory) {
  const std::string start_over =
      "; to import etcd's current data, remove everything except member/ from \"" +
      options.data_dir.string() +
      "\" on every member, and start with --restore and a new snapshot; to keep Holdfast's data, ";
  const auto recorded = directory.read_text(kEtcdMarkFile);
  if (!recorded) return fail(recorded.error());
  const std::string mark = etcd_database_mark(directory.path() / kEtcdDatabase);
  if (!recorded->empty() && !mark.empty() && mark != *recorded) {
    return fail(Errc::kInvalidArgument,
                "etcd has run in the data directory since this member was created, and Holdfast lacks the "
                "writes that etcd accepted" +
                    start_over + "move member/ elsewhere");
  }
  if (!is_etcd_snapshot(options.restore)) return {};
  const std::string digest = snapshot_digest(stated_checksum(options.restore));
  if (!digest.empty() && backup_of(identity).starts_with(digest)) return {};
  return snapshot_error(
      options.restore,
      {Errc::kInvalidArgument, "is not the snapshot from which this member's cluster was bootstrapped" +
                                   start_over + "remove --restore"});
}

}  // namespace holdfast::server
