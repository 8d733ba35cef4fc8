#pragma once

#include <filesystem>
#include <memory>
#include <optional>

#include "base/result.h"
#include "server/options/options.h"
#include "server/start/join.h"
#include "storage/backup/backup_file.h"
#include "storage/identity.h"
#include "storage/log/log_store.h"

/// What a data directory becomes at its first boot.
namespace holdfast::server {

struct EtcdContents;

/// A backup with which a cluster is founded.
struct Backup {
  std::filesystem::path file;
  storage::BackupFacts facts;
  std::shared_ptr<const EtcdContents> etcd = {};  ///< set if the file is a snapshot of etcd
  Revision raised_revision = {};                  ///< --restore-min-revision, if it exceeds the backup's
};

/// Reads and verifies the file in --restore. Errors: as new_member().
Result<Backup> usable_backup(const Options& options);

struct NewMember {
  storage::Identity identity;
  std::optional<Backup> backup;  ///< whose state it begins with
};

/// The member that the options describe: a founder, with or without a backup, or one that joins.
/// Errors: as server/start/identity.h and server/start/join.h; as storage::read_backup(); kInvalidArgument:
/// the backup was made later than this machine's clock says; kNotEnabled: by a newer version; kStorage: no
/// room for it.
Result<NewMember> new_member(const Options& options, const AskCluster& ask);

/// Who a founder is that still waits for the others, by another list of founders, another name or another
/// backup than it has waited with. Nobody counts on what it promised as that one, so a slip there is mended
/// by starting again with the right options. Returns: nothing if it is who it was. Errors: as new_member().
Result<std::optional<NewMember>> mended_member(const Options& options, const storage::SqliteLogStore& log);

}  // namespace holdfast::server
