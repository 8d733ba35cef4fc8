#pragma once

#include <optional>

#include "base/ids.h"
#include "storage/checkpoint/checkpoint_database.h"
#include "storage/runner.h"

namespace holdfast::storage {

/// What a checkpoint's file needs between two checkpoints, a slice at a time: history that nobody needs any
/// more is removed, and pages that hold nothing are given back to the file system. A slice is so small that a
/// write of the log does not wait long for the disk (docs/internals/formats/log.md, "Between two
/// checkpoints"); after a crash behind any of them the checkpoint is whole, and what was left to do is done
/// again. Thread: the checkpoint's.
///
/// Some unused pages stay while checkpoints are written, so that these take them instead of growing the file.
class CheckpointMaintenance {
 public:
  /// As node::CheckpointStore::drop_history().
  void drop_history(Revision first);

  /// A slice with `bytes` of history was written. A large checkpoint removes as much history as it writes.
  /// Throws: StorageFailure.
  void slice_written(CheckpointDatabase& checkpoint, std::uint64_t bytes);
  void checkpoint_ended(bool is_committed);

  /// Does one slice. `looks_at_rest`: how often kAskAgain has passed without work for the image. Requires:
  /// the checkpoint is not in a transaction, and nobody reads its file. Throws: StorageFailure; after
  /// DiskFull it can be tried again.
  Maintenance advance(CheckpointDatabase& checkpoint, int looks_at_rest);

 private:
  struct Removal {
    Revision first;  // what is below it goes
    bool is_measured = false;
    bool leaves_little = false;  // then the file is made smaller at its end, and not meanwhile
    std::size_t slice_bytes = 0;
  };
  void measure(CheckpointDatabase& checkpoint);
  bool should_rewrite(const CheckpointDatabase& checkpoint) const;
  void rewrite(CheckpointDatabase& checkpoint);

  Revision first_;  // the highest that drop_history() was given
  std::optional<Removal> removal_;
  bool no_room_to_rewrite_ = false;
  // Of history, by the open checkpoint.
  std::uint64_t written_bytes_ = 0;
  std::uint64_t removed_bytes_ = 0;
  bool was_large_ = false;  // the last checkpoint
};

}  // namespace holdfast::storage
