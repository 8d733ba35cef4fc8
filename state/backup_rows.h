#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/rows.h"
#include "config/key_value.h"

namespace holdfast::state {

/// Turns the rows of a member's checkpoint into those of a backup, from which a new cluster can be founded:
///
///   - The rows of the configuration lack nothing: what they may lack in a checkpoint is made up for from the
///     checkpoint's history, which stays behind.
///   - The members and what they announced stay behind, too. The new cluster's have other ids.
///   - `meta` says when the backup was made, and what that makes of the rest.
///
/// First all rows are given, then the history from history_wanted() on, a part at a time: a history may be
/// larger than memory. docs/internals/formats/backup.md
class BackupRows {
 public:
  /// `made`: now, in Unix seconds; not zero.
  explicit BackupRows(std::uint64_t made) : made_(made) {}

  /// Returns: the backup has this row as it is. Errors: kCorrupt.
  Result<bool> take(std::size_t table, const Row& row);

  /// The first revision that the rows of the configuration may lack.
  Revision history_wanted() const;
  /// The next pack of it. Errors: kCorrupt.
  Result<void> add_history(const Blob& pack);
  /// Of the changes that take_changes() is going to give, about.
  std::size_t bytes() const { return bytes_; }
  /// What the packs since the last call make of the rows, in the order of their keys. To be written over what
  /// earlier calls gave. Removals of ranges come first, and have two cells: the first key and the end.
  std::vector<RowChange> take_changes();

  /// The same of the last packs, and the rows of `meta`. Errors: kCorrupt, if the history does not lead up to
  /// the configuration's last change.
  Result<std::vector<RowChange>> finish();
  /// Where the state stands.
  Index applied() const { return Index(number("applied_index", 0)); }

 private:
  std::uint64_t number(const char* name, std::uint64_t if_absent) const;

  const std::uint64_t made_;
  std::map<std::string, std::uint64_t, std::less<>> meta_;        // as the checkpoint has it
  std::map<std::string, config::KeyValue, std::less<>> changes_;  // the last one of each key
  std::vector<RowChange> removed_ranges_;
  std::size_t bytes_ = 0;
  Revision last_change_;  // of the history that was given
};

}  // namespace holdfast::state
