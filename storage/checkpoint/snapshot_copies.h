#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/callback.h"
#include "base/file_digest.h"
#include "node/ports/snapshot_store.h"
#include "storage/checkpoint/checkpoint_database.h"
#include "storage/files.h"
#include "storage/space_watch.h"

namespace holdfast::storage {

/// A checkpoint's database file that does not change, so that another thread can read it with
/// Access::kImmutable. Owners: SnapshotCopies and the reader.
struct PinnedCheckpoint {
  std::string path;
  Index applied;
  /// Set before the file changes or is removed. The reader checks it after its last read. Thread: any.
  std::atomic<bool> is_revoked = false;
};

/// The error for a pin that was denied or revoked.
Error checkpoint_unavailable();

/// Copies of the checkpoint for other members to read, and pins of its file for backups.
///
///     wanted --between two images--> copying, slice by slice --> made --release--> gone
///                                '--> pinned --unpin, or the space is needed--> revoked
///
/// To begin with, everything that is committed is moved into the database file. From then on SQLite writes to
/// its write-ahead log only until the next checkpoint; as long as there is none, the file stands still at the
/// index where it stood, whatever checkpoints are committed meanwhile, and its bytes can be copied at
/// leisure. Copies are made one after the other, in the order in which they were wanted.
///
/// Where a copy would leave too little space, other members read the database file itself: it stands still
/// until release(), or until the space is needed that its write-ahead log takes meanwhile. Backups are not
/// made then.
///
/// A backup needs no copy, because it leaves out the history, which is often most of the file. Later orders
/// wait until the file is unpinned.
///
/// Copies need not survive: none is synced, and what a crash leaves is removed at the next start. Thread: the
/// checkpoint's. Any call may throw StorageFailure.
class SnapshotCopies {
 public:
  using Made = Callback<void(Result<node::SnapshotFile>)>;
  using Pin = std::shared_ptr<const PinnedCheckpoint>;
  using Pinned = Callback<void(Result<Pin>)>;

  /// `space`: knows how much of it is to stay free; null: none.
  SnapshotCopies(Files& files, std::string directory, const SpaceWatch* space = nullptr)
      : files_(files), directory_(std::move(directory)), space_(space) {}

  /// Calls `made` when there is a copy of the newest checkpoint, for read().
  void want(Made made) { orders_.push_back({std::move(made), {}}); }
  /// Calls `pinned` when the database file contains the newest checkpoint and is pinned.
  void want_pin(Pinned pinned) { orders_.push_back({{}, std::move(pinned)}); }
  /// Does nothing if the pin is already revoked.
  void unpin(const Pin& pin);
  void revoke_pin();
  bool wanted() const { return !orders_.empty(); }
  /// No checkpoint may run: it would write to the file that is being copied or read.
  bool holds_file() const { return copying_.has_value() || original_.has_value() || pin_; }
  /// Does one slice of what is wanted. Returns: true if it can go on at once.
  bool advance(CheckpointDatabase& checkpoint);
  /// Gives the file free, whoever reads it: there is no space for more write-ahead log.
  void give_way();
  /// The checkpoint is about to be replaced: what is wanted fails.
  void abandon();

  /// As node::SnapshotStore::read().
  Result<Blob> read(CheckpointDatabase& checkpoint, Index index, std::uint64_t offset,
                    std::size_t most_bytes);
  void release(Index index);

 private:
  struct Order {
    Made made;  // exactly one of the two is set
    Pinned pinned;
  };
  struct Copy {
    node::SnapshotFile facts;
    std::string path;
    std::unique_ptr<File> file;  // null: the database file itself
  };
  void begin(CheckpointDatabase& checkpoint);
  void pin(CheckpointDatabase& checkpoint);
  void copy_slice(CheckpointDatabase& checkpoint);
  void write(const std::string& bytes, std::uint64_t left);
  bool has_room(std::uint64_t bytes) const;
  void do_without_copy();
  void finish(Result<node::SnapshotFile> result);
  void give_up();

  Files& files_;
  const std::string directory_;
  const SpaceWatch* const space_;
  std::deque<Order> orders_;
  std::optional<Copy> copying_;  // for the first order
  std::uint64_t copied_ = 0;     // bytes
  FileDigest digest_;
  std::map<Index, Copy> copies_;
  std::optional<Index> original_;  // the one of copies_ that is the database file itself
  std::shared_ptr<PinnedCheckpoint> pin_;
};

}  // namespace holdfast::storage
