#include "server/start/new_member.h"

#include <string>
#include <system_error>
#include <utility>

#include "server/import/snapshot_file.h"
#include "server/start/empty_start.h"
#include "server/start/etcd_import.h"
#include "server/start/identity.h"
#include "server/start/write_backup.h"
#include "state/feature_level.h"

namespace holdfast::server {

namespace {

namespace fs = std::filesystem;
using Mended = std::optional<NewMember>;

// How long a new member tries to reach the cluster that it is to join.
constexpr milliseconds kAskClusterFor{20'000};

/// Of the file system that the directory is on, or will be.
std::uint64_t free_bytes(fs::path directory) {
  std::error_code error;
  directory = fs::absolute(directory, error);
  while (!fs::exists(directory, error) && directory.has_relative_path()) directory = directory.parent_path();
  const fs::space_info space = fs::space(directory, error);
  return error ? UINT64_MAX : space.available;  // opening it says what is wrong
}

Result<Backup> read_any_backup(const Options& options) {
  if (is_etcd_snapshot(options.restore)) return read_etcd_backup(options);
  auto facts = storage::read_backup(options.restore);
  if (!facts) return fail(facts.error());
  return Backup{options.restore, *std::move(facts)};
}

/// Part of the cluster ID, so that members with different initial states reject each other.
std::string origin_of(const Backup& backup) {
  if (!backup.raised_revision) return backup.facts.digest;
  return backup.facts.digest + "+" + std::to_string(backup.raised_revision.value());
}

Result<NewMember> founder(const Options& options, std::optional<Backup> backup) {
  auto identity = found_identity(options, backup ? origin_of(*backup) : "");
  if (!identity) return fail(identity.error());
  if (backup) {
    if (auto same = check_etcd_members(options, *backup, identity->membership.voters); !same)
      return fail(same.error());
  }
  return NewMember{*std::move(identity), std::move(backup)};
}

}  // namespace

Result<Backup> usable_backup(const Options& options) {
  auto backup = read_any_backup(options);
  if (!backup) return backup;
  const storage::BackupFacts& facts = backup->facts;
  const std::string name = "the backup \"" + options.restore.string() + "\"";
  if (facts.feature_level > state::kSupportedLevel) {
    return fail(Errc::kNotEnabled, name + " has feature level " + std::to_string(facts.feature_level) +
                                       ", but this version supports levels up to " +
                                       std::to_string(state::kSupportedLevel) +
                                       "; run the version of Holdfast that created it, or a newer one");
  }
  if (facts.feature_level < state::level::kUsers && !options.users.root_password.empty() &&
      !options.force_new_cluster) {
    return fail(Errc::kInvalidArgument,
                name + " has feature level " + std::to_string(facts.feature_level) +
                    ", which has no users, so the cluster would start without authentication; restore it "
                    "without --root-password-file, and then run holdfast auth enable");
  }
  // A clock that is behind would give numbers a second time that an earlier restore of it has given.
  if (const std::uint64_t now = unix_seconds(); facts.made > now) {
    return fail(Errc::kInvalidArgument, name + " has a timestamp " + std::to_string(facts.made - now) +
                                            " s in the future; check this machine's clock");
  }
  if (free_bytes(options.data_dir) < facts.size) {
    return fail(Errc::kStorage, "not enough disk space for the " + std::to_string(facts.size) + " bytes of " +
                                    name + " in --data-dir " + options.data_dir.string() +
                                    "; free some space");
  }
  if (const auto later = describe_later_restore(options, facts.revision);
      later && options.backups.empty_start == EmptyStart::kWait && !options.force_new_cluster) {
    return fail(Errc::kInvalidArgument,
                *later + "; restore the newer backup, or pass --empty-start allow to discard its changes");
  }
  if (options.restoring.min_revision > facts.revision.value())
    backup->raised_revision = Revision(options.restoring.min_revision);
  return backup;
}

Result<NewMember> new_member(const Options& options, const AskCluster& ask) {
  if (!options.restore.empty()) {
    auto backup = usable_backup(options);
    if (!backup) return fail(backup.error());
    return founder(options, *std::move(backup));
  }
  if (options.join.empty()) return founder(options, std::nullopt);
  auto cluster = ask(kAskClusterFor);
  if (!cluster) return fail(cluster.error());
  auto identity = joining_identity(options, *cluster);
  if (!identity) return fail(identity.error());
  return NewMember{*std::move(identity), std::nullopt};
}

Result<Mended> mended_member(const Options& options, const storage::SqliteLogStore& log) {
  const std::optional<storage::Identity>& known = log.identity();
  if (options.cluster.empty() || !known || !log.is_unwritten() || !is_founder(*known)) return Mended();
  const std::string known_backup = backup_of(*known);
  // By itself it waits for nobody, and its options may be those of the cluster that the backup is of.
  if (!known_backup.empty() && known->membership.voters.size() == 1) return Mended();
  Options named = options;
  if (!named.name) named.name = known->name;

  std::optional<Backup> backup;
  if (!options.restore.empty()) {
    auto usable = usable_backup(options);
    // A file that is gone by now was read at the first boot.
    if (!usable && known_backup.empty()) return fail(usable.error());
    if (usable) backup = *std::move(usable);
  }
  const auto founding = found_identity(named, backup ? origin_of(*backup) : known_backup);
  const bool is_same = founding && founding->cluster == known->cluster && founding->member == known->member;
  if (!founding || is_same) return Mended();
  if (!known_backup.empty() && !backup) {
    return fail(Errc::kInvalidArgument,
                "this member is waiting to bootstrap a cluster from a backup, and --cluster has changed; to "
                "bootstrap with the new list, also pass --restore FILE");
  }
  auto member = founder(named, std::move(backup));
  if (!member) return fail(member.error());
  return Mended(*std::move(member));
}

}  // namespace holdfast::server
