#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace holdfast::storage {

/// A scheduled backup, as its file name describes it.
struct StoredBackup {
  std::string name;
  std::uint64_t made = 0;  ///< in Unix seconds
  Revision revision;
};

/// The scheduled backups of one data directory, in a directory that may also contain other files:
///
///     holdfast-20250131T120000Z-MEMBER-r1234-ORIGIN.backup    complete and verified
///     .holdfast-ORIGIN.partial                                being written
///     holdfast-unverified-ORIGIN.backup                       the newest copy, if it could not be read back
///
/// ORIGIN is the start of the data id. Files with another origin are never deleted, so neither another member
/// nor a member that lost its data can delete good backups. DO NOT CHANGE the names.
///
/// Thread: any, one call at a time. Calls that return a Result block for as long as the file system does.
class BackupDirectory {
 public:
  struct Contents {
    std::optional<std::uint64_t> newest_made;  ///< of the newest intact backup, in Unix seconds
    bool was_interrupted = false;              ///< an earlier process ended during a backup
  };

  /// Requires: `keep` is at least 1.
  BackupDirectory(std::string path, std::string_view member, std::string_view data_id, std::size_t keep);

  /// Finds the newest backup that is not dated after `now`, and removes a partial file.
  Result<Contents> inspect(std::uint64_t now) const;
  /// Creates an empty partial file, which proves that the directory is writable and marks the attempt.
  Result<void> begin() const;
  /// Removes the partial file.
  Result<void> discard() const;
  /// Copies the backup at `source` into the directory, verifies the copy, and gives it its final name. Leaves
  /// a fifth of the file system free, at most 1 GiB, because a member's data may be on it. Durable when it
  /// returns.
  Result<StoredBackup> store(const std::string& source, std::uint64_t size, const std::string& digest) const;
  /// Deletes expired(). Requires: `newest` is verified.
  Result<void> rotate(const StoredBackup& newest) const;

  static bool is_partial(std::string_view name);
  std::string file_name(std::uint64_t made, Revision revision) const;
  /// The backups of this data directory among `names`, by descending revision and then descending time.
  std::vector<StoredBackup> own_backups(const std::vector<std::string>& names) const;
  /// The files that `newest` makes obsolete. A backup with a higher revision is not obsolete: it contains
  /// writes that the member has lost, for example because its disk was rolled back.
  std::vector<std::string> expired(const std::vector<std::string>& names, const StoredBackup& newest) const;

 private:
  std::optional<StoredBackup> parse(const std::string& name) const;
  std::string partial_path() const;
  std::string unverified_path() const;
  Error keep_unverified(const Error& read_error) const;
  Result<void> rotate_existing() const;
  void create_if_missing() const;
  std::optional<StoredBackup> newest_intact(std::uint64_t now) const;
  Result<void> check_space(std::uint64_t bytes) const;
  Result<void> copy(const std::string& source, std::uint64_t size) const;

  std::string path_;
  std::string member_;
  std::string origin_;
  std::size_t keep_;
};

}  // namespace holdfast::storage
