#pragma once

#include <optional>
#include <string>

#include "server/start/facts.h"

/// The Planner's rules about backups and etcd's data. Pure.
namespace holdfast::server {

/// Returns: the backup in --restore, or nothing without the option.
/// Errors: those of reading the file; kInvalidArgument; kNotEnabled; kStorage if it does not fit the disk.
Result<std::optional<Backup>> usable_backup(const Options& options, const BackupSurvey& survey);

/// Part of the cluster ID, so that members with different initial states reject each other.
std::string origin_of(const Backup& backup);
bool is_restored_from(const storage::Identity& identity, const RestoreFile& file);

/// --empty-start. A cluster that has lost all its data looks like a new cluster, except for its backups. A
/// new cluster needs every initial member, so one member that has backups can hold back the others.
std::optional<std::string> why_not_start_empty(const Options& options, const BackupSurvey& survey);
std::optional<std::string> empty_start_warning(const Options& options, const BackupSurvey& survey,
                                               const std::optional<Backup>& backup);

/// kubeadm gives each node another list of initial members, which would bootstrap several clusters.
/// Errors: kInvalidArgument if the initial members are not the snapshot's, and the options do not allow that.
Result<void> check_etcd_members(const Options& options, const std::optional<Backup>& backup,
                                const storage::Identity& identity);

/// For a directory without a member. Errors: kInvalidArgument if the member would start without etcd's data.
Result<void> check_no_etcd_data(const Options& options, const DirectoryFacts& directory);

/// For a directory with a member. Errors: kInvalidArgument if etcd has run there since the first start, or if
/// --restore names another snapshot than the imported one. The member would serve outdated data.
Result<void> check_import_is_current(const Options& options, const StartFacts& facts);

/// `error` continues a sentence that starts with the file's name.
std::unexpected<Error> snapshot_error(const std::filesystem::path& file, const Error& error);

}  // namespace holdfast::server
