#include "storage/file_names.h"

#include <string_view>

#include "storage/files.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {
namespace {

constexpr std::string_view kCheckpoint = "image-";
constexpr std::string_view kCopy = "snapshot-";
constexpr std::string_view kIncoming = "receiving-";
constexpr std::string_view kBackup = "backup-";
constexpr std::string_view kEnd = ".db";

std::string name(std::string_view begin, std::uint64_t number) {
  return std::string(begin) + std::to_string(number) + std::string(kEnd);
}

/// Without what is appended for the files beside a database.
std::string_view database_of(std::string_view name) {
  for (const std::string_view end : {"-wal", "-shm", "-journal", kFreshLink}) {
    if (name.ends_with(end)) return name.substr(0, name.size() - end.size());
  }
  return name;
}

bool is_checkpoint(std::string_view name) {
  if (name == kFirstCheckpointFile || name == kVacuumedFile) return true;
  if (!name.ends_with(kEnd)) return false;
  return name.starts_with(kCheckpoint) || name.starts_with(kCopy) || name.starts_with(kIncoming) ||
         name.starts_with(kBackup);
}

/// Returns: false if there is no link. It is for people, so nothing that works without it may fail over it:
/// some file systems have no links.
bool link_to(Files& files, const std::string& directory, const std::string& checkpoint_file) {
  try {
    files.link(path_in(directory, kFirstCheckpointFile), checkpoint_file);
    return true;
  } catch (const StorageFailure&) {
    return false;
  }
}

}  // namespace

std::string checkpoint_file_name(Index at) { return name(kCheckpoint, at.value()); }
std::string copy_file_name(Index at) { return name(kCopy, at.value()); }
std::string incoming_file_name(Index at) { return name(kIncoming, at.value()); }
std::string backup_file_name(std::uint64_t number) { return name(kBackup, number); }

bool is_database_file(std::string_view name) {
  const std::string_view database = database_of(name);
  return database == kLogFile || name == kDoubtFile || is_checkpoint(database);
}

void remove_strays(Files& files, const std::string& directory, const std::string& checkpoint_file) {
  const std::string kept = checkpoint_file.empty() ? kFirstCheckpointFile : checkpoint_file;
  const std::string led_to = files.link_target(path_in(directory, kFirstCheckpointFile));
  const bool is_linked = !checkpoint_file.empty() && led_to == checkpoint_file;
  bool removed = false;
  for (const std::string& each : files.list(directory)) {
    const std::string_view database = database_of(each);
    if (!is_checkpoint(database) || (is_linked && each == kFirstCheckpointFile)) continue;
    // A log that names kFirstCheckpointFile means a database, or an operator's own link to one: never a link
    // of ours.
    const bool is_left_link = each == kFirstCheckpointFile && is_checkpoint(led_to);
    if (database == kept && !is_left_link) continue;
    files.remove(path_in(directory, each));
    removed = true;
  }
  if (!checkpoint_file.empty() && !is_linked) link_to(files, directory, checkpoint_file);
  if (removed) files.sync_directory(directory);
}

void retire_checkpoint(Files& files, const std::string& directory, const std::string& before,
                       const std::string& checkpoint_file) {
  const bool is_replaced = link_to(files, directory, checkpoint_file) && before == kFirstCheckpointFile;
  if (!is_replaced) files.remove(path_in(directory, before));
  files.remove(path_in(directory, before + "-wal"));
}

}  // namespace holdfast::storage
