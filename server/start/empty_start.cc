#include "server/start/empty_start.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "server/start/identity.h"

namespace holdfast::server {

namespace {

constexpr std::string_view kScheduledPrefix = "holdfast-";

/// Sorts scheduled backups by the time that follows the prefix. An unverified backup has no time in its name,
/// and sorts first. Ref: storage/backup/backup_directory.h
bool is_older_backup(const std::string& a, const std::string& b) {
  const auto has_time = [](const std::string& name) {
    return std::isdigit(static_cast<unsigned char>(name[kScheduledPrefix.size()])) != 0;
  };
  return std::pair(has_time(a), a) < std::pair(has_time(b), b);
}

/// The names of the scheduled backups of any member.
std::vector<std::string> list_scheduled(const std::filesystem::path& directory, std::error_code& error) {
  std::vector<std::string> names;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name.starts_with(kScheduledPrefix) && name.ends_with(".backup")) names.push_back(name);
  }
  return names;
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
std::optional<std::string> describe_backups(const Options& options) {
  const std::filesystem::path& directory = options.backups.directory;
  if (directory.empty() || !options.restore.empty()) return std::nullopt;
  std::error_code error;
  const std::vector<std::string> names = list_scheduled(directory, error);
  // A missing parent is probably a share that is not mounted.
  std::error_code ignored;
  const bool is_new = error == std::errc::no_such_file_or_directory &&
                      std::filesystem::exists(
                          (std::filesystem::absolute(directory, ignored) / "..").lexically_normal(), ignored);
  if (error && !is_new)
    return "--backup-dir " + directory.string() +
           " may contain backups, but cannot be read: " + error.message();
  if (names.empty()) return std::nullopt;
  const std::string newest = std::ranges::max(names, is_older_backup);
  return "--backup-dir contains backups, the newest of which is " + (directory / newest).string();
}

}  // namespace

std::optional<std::string> why_not_start_empty(const Options& options) {
  const auto backups =
      options.backups.empty_start == EmptyStart::kWait ? describe_backups(options) : std::nullopt;
  if (!backups) return std::nullopt;
  return "this member would bootstrap an empty cluster, but " + *backups +
         "; if no member has the data, restart all members with --restore FILE, or with --empty-start allow "
         "to start empty; holdfast snapshot list DIR shows which backups are valid";
}

std::optional<std::string> describe_later_restore(const Options& options, Revision restored) {
  if (options.backups.directory.empty()) return std::nullopt;
  std::error_code ignored;
  const std::vector<std::string> names = list_scheduled(options.backups.directory, ignored);
  if (names.empty()) return std::nullopt;
  const std::string newest = std::ranges::max(names, is_older_backup);
  if (revision_in_name(newest) < restored.value() + limits::kRestoreJump) return std::nullopt;
  return "--restore " + options.restore.string() +
         " may be left over from an earlier restore, because --backup-dir contains the newer backup " +
         (options.backups.directory / newest).string() + " of a restored cluster";
}

Result<void> await_empty_start(const Options& options, Lobby& lobby) {
  node::MemberReport self{options.name.value_or(kDefaultName),
                          options.peer_advertise.value_or(options.peer_listen).to_string()};
  std::vector<std::string> others;
  for (const ClusterMember& member : options.cluster)
    (member.name == self.name ? self.peer_address : others.emplace_back()) = member.peer.to_string();
  const auto has_data = [](const Result<node::MemberReport>& peer) {
    return peer && peer->data == node::DataState::kWritten;
  };
  while (const auto reason = why_not_start_empty(options)) {
    if (auto opened = lobby.open(self); !opened) return opened;
    if (!others.empty() && std::ranges::any_of(lobby.ask(others), has_data)) break;
    lobby.wait(*reason);
  }
  return {};
}

void warn_of_empty_start(const Options& options, const std::optional<Backup>& backup, LogSink& logging) {
  if (options.backups.empty_start != EmptyStart::kWarn) return;
  if (const auto later = backup ? describe_later_restore(options, backup->facts.revision) : std::nullopt)
    logging.write(LogLevel::kWarn, "empty_start", {{"explanation", *later}});
  const auto backups = describe_backups(options);
  if (!backups) return;
  logging.write(LogLevel::kWarn, "empty_start",
                {{"explanation", "this member is bootstrapping an empty cluster, but " + *backups +
                                     "; to recover the data, stop all members and start them with empty data "
                                     "directories and --restore FILE"}});
}

bool abandons_empty_start(const Options& options, const storage::SqliteLogStore& log) {
  const std::optional<storage::Identity>& identity = log.identity();
  return !options.automatic.address.empty() && !options.restore.empty() && identity && log.is_unwritten() &&
         is_founder(*identity) && backup_of(*identity).empty();
}

}  // namespace holdfast::server
