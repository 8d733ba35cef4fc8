#pragma once

#include <string>

#include "server/start/facts.h"
#include "storage/data_directory.h"
#include "storage/sqlite/database.h"

/// The first start of a member that replaces etcd. Ref: docs/compatibility/etcd-migration.md
namespace holdfast::server {

constexpr const char* kEtcdDatabase = "member/snap/db";

/// Reads and verifies the snapshot in --restore. Errors: those of server/import; kInvalidArgument if the
/// contents exceed the memory quota, or if parts cannot be imported and the options do not allow that.
Result<Backup> read_etcd_backup(const Options& options);

/// Shortens a snapshot's checksum to the length of a backup's digest.
std::string snapshot_digest(const std::string& sha256);

/// Writes the checkpoint, and logs what is left out. Requires: backup.etcd. Errors: kStorage, kCorrupt.
Result<void> write_etcd_checkpoint(const Backup& backup, const storage::Location& to, LogSink& logging);

/// At a member's first start: records the state of etcd's files in the directory, if there are any.
Result<void> record_etcd_data(storage::DataDirectory& directory);

/// Whether etcd's files have changed since record_etcd_data(). Errors: kStorage.
Result<bool> has_etcd_run(storage::DataDirectory& directory);

}  // namespace holdfast::server
