#include "server/start/backup_rules.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>
#include <vector>

#include "base/text.h"
#include "server/import/etcd_contents.h"
#include "state/feature_level.h"

namespace holdfast::server {

namespace {

/// Sorts scheduled backups by the time that follows the prefix. An unverified backup has no time in its name,
/// and sorts first. Ref: storage/backup/backup_directory.h
bool is_older_backup(const std::string& a, const std::string& b) {
  const auto has_time = [](const std::string& name) {
    return std::isdigit(static_cast<unsigned char>(name[name.find('-') + 1])) != 0;
  };
  return std::pair(has_time(a), a) < std::pair(has_time(b), b);
}

/// Zero if the name has no revision.
std::uint64_t revision_in_name(const std::string& name) {
  std::uint64_t revision = 0;
  const std::size_t marker = name.rfind("-r");
  if (marker != std::string::npos)
    std::from_chars(name.data() + marker + 2, name.data() + name.size(), revision);
  return revision;
}

/// Describes the backups in --backup-dir. Returns: nothing if there are certainly none.
std::optional<std::string> describe_backups(const Options& options, const BackupSurvey& survey) {
  const std::filesystem::path& directory = options.backups.directory;
  if (!survey.listing_error.empty())
    return "--backup-dir " + directory.string() +
           " may contain backups, but cannot be read: " + survey.listing_error;
  if (survey.scheduled.empty()) return std::nullopt;
  const std::string newest = std::ranges::max(survey.scheduled, is_older_backup);
  return "--backup-dir contains backups, the newest of which is " + (directory / newest).string();
}

/// Returns: a warning if --backup-dir shows that a cluster was restored after the backup at revision
/// `restored` was saved. Restoring that backup again would discard everything since.
std::optional<std::string> describe_later_restore(const Options& options, const BackupSurvey& survey,
                                                  Revision restored) {
  if (survey.scheduled.empty()) return std::nullopt;
  const std::string newest = std::ranges::max(survey.scheduled, is_older_backup);
  if (revision_in_name(newest) < restored.value() + limits::kRestoreJump) return std::nullopt;
  return "--restore " + options.restore.string() +
         " may be left over from an earlier restore, because --backup-dir contains the newer backup " +
         (options.backups.directory / newest).string() + " of a restored cluster";
}

bool is_same_member(const EtcdMember& member, const raft::Member& founder) {
  const auto is_founders_address = [&founder](const std::string& url) {
    return equals_ignoring_case(PastedEndpoint(url).address, founder.peer_address);
  };
  return (member.name.empty() || member.name == founder.name) &&
         std::ranges::any_of(member.peer_urls, is_founders_address);
}

/// In the form of etcd's --initial-cluster.
std::string etcd_voter_list(const std::vector<EtcdMember>& members) {
  std::vector<std::string> entries;
  for (const EtcdMember& member : members) {
    if (!member.is_voter) continue;
    entries.push_back((member.name.empty() ? "NAME" : member.name) + "=" +
                      (member.peer_urls.empty() ? "URL" : member.peer_urls[0]));
  }
  std::ranges::sort(entries);
  entries.erase(std::unique(entries.begin(), entries.end()), entries.end());
  return abbreviated(joined(entries, ","), 2048);
}

}  // namespace

Result<std::optional<Backup>> usable_backup(const Options& options, const BackupSurvey& survey) {
  if (!survey.restore) return std::nullopt;
  if (!*survey.restore) return fail(survey.restore->error());
  std::optional<Backup> backup = **survey.restore;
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
  if (const std::uint64_t now = survey.unix_seconds; facts.made > now) {
    return fail(Errc::kInvalidArgument, name + " has a timestamp " + std::to_string(facts.made - now) +
                                            " s in the future; check this machine's clock");
  }
  if (survey.free_bytes < facts.size) {
    return fail(Errc::kStorage, "not enough disk space for the " + std::to_string(facts.size) + " bytes of " +
                                    name + " in --data-dir " + options.data_dir.string() +
                                    "; free some space");
  }
  if (const auto later = describe_later_restore(options, survey, facts.revision);
      later && options.backups.empty_start == EmptyStart::kWait && !options.force_new_cluster) {
    return fail(Errc::kInvalidArgument,
                *later + "; restore the newer backup, or pass --empty-start allow to discard its changes");
  }
  if (options.restoring.min_revision > std::max(facts.revision, backup->raised_revision).value())
    backup->raised_revision = Revision(options.restoring.min_revision);
  return backup;
}

std::string origin_of(const Backup& backup) {
  std::string origin = backup.facts.digest;
  if (backup.raised_revision) origin += "+" + std::to_string(backup.raised_revision.value());
  // Version 0.6.0 imports other rows from such a snapshot, so its members must not join this cluster.
  if (backup.etcd && (backup.etcd->is_recovery || backup.etcd->embedded)) origin += "+recovery";
  return origin;
}

bool is_restored_from(const storage::Identity& identity, const RestoreFile& file) {
  return !file.digest.empty() && backup_of(identity).starts_with(file.digest);
}

std::optional<std::string> why_not_start_empty(const Options& options, const BackupSurvey& survey) {
  const auto backups = describe_backups(options, survey);
  if (!backups || survey.restore || options.backups.empty_start != EmptyStart::kWait) return std::nullopt;
  return "this member would bootstrap an empty cluster, but " + *backups +
         "; if no member has the data, restart all members with --restore FILE, or with --empty-start allow "
         "to start empty; holdfast snapshot list DIR shows which backups are valid";
}

std::optional<std::string> empty_start_warning(const Options& options, const BackupSurvey& survey,
                                               const std::optional<Backup>& backup) {
  if (options.backups.empty_start != EmptyStart::kWarn) return std::nullopt;
  if (backup) return describe_later_restore(options, survey, backup->facts.revision);
  const auto backups = describe_backups(options, survey);
  if (!backups) return std::nullopt;
  return "this member is bootstrapping an empty cluster, but " + *backups +
         "; to recover the data, stop all members and start them with empty data directories and --restore "
         "FILE";
}

Result<void> check_etcd_members(const Options& options, const std::optional<Backup>& backup,
                                const storage::Identity& identity) {
  if (!backup || !backup->etcd || backup->etcd->is_unchanged || options.restoring.allows_other_members)
    return {};
  const std::vector<EtcdMember>& members = backup->etcd->members;
  const std::vector<raft::Member>& founders = identity.membership.voters;
  std::vector<const EtcdMember*> matched;
  std::size_t unknown = 0;
  for (const raft::Member& founder : founders) {
    const std::size_t before = matched.size();
    for (const EtcdMember& member : members) {
      if (is_same_member(member, founder)) matched.push_back(&member);
    }
    if (matched.size() == before) ++unknown;
  }
  // A restored etcd 3.4 also lists the members of the old cluster, often with the same names.
  const auto is_missing = [&matched](const EtcdMember& member) {
    return member.is_voter && std::ranges::none_of(matched, [&member](const EtcdMember* other) {
             return other == &member || (!member.name.empty() && other->name == member.name);
           });
  };
  if (unknown <= backup->etcd->raft_voters.size() && std::ranges::none_of(members, is_missing)) return {};
  std::vector<std::string> listed;
  listed.reserve(founders.size());
  for (const raft::Member& founder : founders) listed.push_back(founder.name + "=" + founder.peer_address);
  return snapshot_error(
      backup->file,
      {Errc::kInvalidArgument,
       "has the members " + etcd_voter_list(members) + ", but this member would bootstrap a cluster of " +
           joined(listed, ",") +
           "; give every member the snapshot's complete list (--initial-cluster with etcd's flags, otherwise "
           "--cluster), or pass --restore-other-members if the new cluster is meant to have other members"});
}

Result<void> check_no_etcd_data(const Options& options, const DirectoryFacts& directory) {
  if (!options.restore.empty() || !directory.etcd.is_present) return {};
  const bool may_join = !options.join.empty() || !options.automatic.address.empty();
  // This directory has been migrated before, and its member is being replaced.
  if (may_join && directory.has_set_aside) return {};
  return fail(
      Errc::kInvalidArgument,
      "the data directory \"" + options.data_dir.string() +
          "\" contains etcd's data, and this member would start without it; to migrate, stop the "
          "writers, run \"etcdctl snapshot save FILE\" while etcd is running, stop etcd, and start "
          "every member with --restore FILE (see docs/compatibility/etcd-migration.md); if you do not "
          "need that data, move \"" +
          (options.data_dir / "member").string() + "\" elsewhere");
}

Result<void> check_import_is_current(const Options& options, const StartFacts& facts) {
  const std::string start_over =
      "; to discard Holdfast's writes and import etcd's data, empty \"" + options.data_dir.string() +
      "\" on every member, and start with --restore and a current snapshot of etcd";
  if (facts.directory.etcd.has_run) {
    return fail(Errc::kInvalidArgument,
                "etcd has run in the data directory since this member was created, and Holdfast lacks any "
                "writes that etcd accepted; to keep Holdfast's data, run holdfast etcd retire " +
                    options.data_dir.string() + ", which moves etcd's files aside" + start_over);
  }
  const std::optional<RestoreFile>& file = facts.restore_file;
  if (!file || !file->is_etcd_snapshot || is_restored_from(facts.directory.member->identity, *file))
    return {};
  return snapshot_error(options.restore, {Errc::kInvalidArgument,
                                          "is not the snapshot from which this member's cluster was "
                                          "bootstrapped; to keep Holdfast's data, remove --restore" +
                                              start_over});
}

std::unexpected<Error> snapshot_error(const std::filesystem::path& file, const Error& error) {
  return fail(error.code, "the etcd snapshot \"" + file.string() + "\" " + error.message);
}

}  // namespace holdfast::server
