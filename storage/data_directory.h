#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "base/logging.h"
#include "base/result.h"
#include "storage/file_names.h"
#include "storage/files.h"
#include "storage/sqlite/database.h"
#include "storage/watched_files.h"

namespace holdfast::storage {

/// A member's directory, locked for this process as long as the object lives:
///
///     lock                 held by the process that uses the directory; its process id, for people
///     log.db               Raft log, term and vote, identity; names the checkpoint     (+ log.db-wal)
///     state.db             checkpoint of the replicated state                          (+ state.db-wal)
///     image-<index>.db     the same, once it was received from another member     (+ -wal);
///                          state.db is a link to it then, for people
///     snapshot-<index>.db  a copy of the checkpoint that others read
///     receiving-<index>.db a checkpoint on its way in
///     ballast              space held back for a full disk
///     unusable             why no member may start here any more, if that is so
///     new-cluster.db, forced   while this member founds a new cluster alone
///     set-aside/           what --rejoin left of the member that was here before
class DataDirectory {
 public:
  /// Creates the directory (and its parents) if it is not there, durably, and takes the lock. What others
  /// could read in one that is there is made private, and said in the log: see make_private(). Errors:
  /// kStorage: it cannot be created, read or written, or another process uses it.
  static Result<std::unique_ptr<DataDirectory>> open(const std::filesystem::path& path,
                                                     LogSink* logging = nullptr);
  ~DataDirectory();
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  const std::filesystem::path& path() const { return path_; }
  Location log() { return {(path_ / kLogFile).string(), "", &files_}; }
  /// `checkpoint_file` is what the log names: LogContents::checkpoint_file.
  Location checkpoint(const std::string& checkpoint_file) {
    return {(path_ / (checkpoint_file.empty() ? kFirstCheckpointFile : checkpoint_file)).string(), "",
            &files_};
  }
  Files& files() { return files_; }
  /// Removes the databases of a member that never took part in anything: the next start is its first boot.
  /// Errors: kStorage.
  Result<void> clear();
  /// Moves log and checkpoints into a directory inside, where the data directory cannot be renamed.
  /// Requires: none of them is open. Returns: where they are. Errors: kStorage.
  Result<std::filesystem::path> set_databases_aside();
  /// Removes what an earlier process has left behind of snapshots and images. Errors: kStorage.
  Result<void> remove_strays(const std::string& checkpoint_file);

  /// Small files beside the databases. Durable when it returns. Errors: kStorage.
  Result<void> write_text(const std::string& name, const std::string& text);
  /// Returns: empty if there is no such file.
  Result<std::string> read_text(const std::string& name);
  /// Does nothing if there is no such file.
  Result<void> remove_file(const std::string& name);

  /// No member is to start from this directory any more. Durable when it returns. Errors: kStorage.
  Result<void> mark_unusable(const std::string& reason);
  /// Errors: kStateDiffers, with the reason; kStorage.
  Result<void> check_usable();

 private:
  DataDirectory(std::filesystem::path path, int lock);

  const std::filesystem::path path_;
  WatchedFiles files_;
  const int lock_;  // a file descriptor; closing it gives the lock back
};

class Files;

/// Moves log and checkpoints into a directory of their own inside the data directory, for a member that
/// starts over where the data directory itself cannot be renamed. Nothing is deleted.
///
///     log.db, state.db, ... --mkdir being-set-aside--> the files move, one by one --rename--> set-aside
///
/// From the first step on finish_setting_aside() brings it to its end after a crash.
/// Returns: the directory's name: "set-aside", or the first of "set-aside-2", ... that is free.
/// Durability: as it is when it returns. Throws: StorageFailure.
std::string set_databases_aside(Files& files, const std::string& directory);

/// Before anything else is read in the directory. Throws: StorageFailure.
void finish_setting_aside(Files& files, const std::string& directory);

}  // namespace holdfast::storage
