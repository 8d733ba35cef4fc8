#pragma once

#include <vector>

#include "base/result.h"
#include "raft/types.h"
#include "server/options/options.h"
#include "server/start/new_member.h"
#include "storage/data_directory.h"
#include "storage/sqlite/database.h"

/// The first start of a member that replaces etcd. Ref: docs/compatibility/etcd-migration.md
namespace holdfast::server {

/// Reads and verifies the snapshot in --restore. Errors: those of server/import; kInvalidArgument if the
/// contents exceed the memory quota, or if parts cannot be imported and the options do not allow that.
Result<Backup> read_etcd_backup(const Options& options);

/// kubeadm gives each node another list of initial members, which would bootstrap several clusters.
/// Errors: kInvalidArgument if `founders` are not the snapshot's voters and the options do not allow that.
Result<void> check_etcd_members(const Options& options, const Backup& backup,
                                const std::vector<raft::Member>& founders);

/// Writes the checkpoint, and logs what is left out. Requires: backup.etcd. Errors: kStorage, kCorrupt.
Result<void> write_etcd_checkpoint(const Backup& backup, const storage::Location& to, LogSink& logging);

/// For a data directory without a member. Errors: kInvalidArgument if the directory contains etcd's data, and
/// the member would start without it.
Result<void> check_no_etcd_data(const Options& options);

/// At a member's first start: records the state of etcd's files in the directory, if there are any.
Result<void> record_etcd_data(storage::DataDirectory& directory);

/// At later starts. Errors: kInvalidArgument if etcd has run in the directory since the first start, or if
/// --restore names another snapshot than the imported one. The member would serve outdated data.
Result<void> check_import_is_current(const Options& options, const storage::Identity& identity,
                                     storage::DataDirectory& directory);

}  // namespace holdfast::server
