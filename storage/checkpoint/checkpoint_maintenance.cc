#include "storage/checkpoint/checkpoint_maintenance.h"

#include <algorithm>

#include "storage/sqlite/failure.h"

namespace holdfast::storage {
namespace {

// Removed, or moved, in one transaction: what a sync of a checkpoint's file has to write at the most.
constexpr std::size_t kSliceBytes = 512 << 10;
// To overwrite all of a larger removal would take so long that, under load, history could come faster than it
// goes. Then so much is removed at a time that it is not overwritten.
constexpr std::uint64_t kMostOverwritten = 64 << 20;
constexpr std::size_t kLargeSliceBytes = 2 * Erasure::kMostBytes;
// A millisecond's work, if their pages are in memory.
constexpr std::size_t kPacksCounted = 256;

// For each page that it moves SQLite goes through the list of the unused ones, to find one near the file's
// beginning: with this much unused a tenth of a millisecond.
constexpr std::uint64_t kMostUnused = 128 << 20;
// To move so much all the same takes less than to move, during a removal, what is about to be removed.
constexpr std::uint64_t kMostMovedAfterwards = 96 << 20;

// While checkpoints with this much history follow each other, they remove the old history themselves.
constexpr std::uint64_t kLargeCheckpointBytes = 2 << 20;
constexpr int kLooksBetweenLargeCheckpoints = 2;

constexpr std::uint64_t kUnusedAtRest = 1 << 20;
// Some half a minute: checkpoints that come every few seconds use again what is unused.
constexpr int kLooksUntilIdle = 30;

/// More than this is given back while checkpoints are written. What a leader compacts at a time is less with
/// the default limits, so that the next checkpoints fill it.
std::uint64_t most_unused(const CheckpointSpace& space) {
  return std::clamp<std::uint64_t>(space.used_bytes() / 8, 16 << 20, kMostUnused);
}

}  // namespace

void CheckpointMaintenance::drop_history(Revision first) {
  if (first <= first_) return;
  first_ = first;
  removal_ = Removal{first};
  no_room_to_rewrite_ = false;
}

void CheckpointMaintenance::slice_written(CheckpointDatabase& checkpoint, std::uint64_t bytes) {
  written_bytes_ += bytes;
  if (!was_large_ && written_bytes_ < kLargeCheckpointBytes) return;
  // A little more than was written, so that a backlog of removals shrinks.
  const std::uint64_t wanted = written_bytes_ + written_bytes_ / 8;
  while (removal_ && removed_bytes_ < wanted) {
    const std::uint64_t removed =
        checkpoint.drop_history_in_transaction(removal_->first, wanted - removed_bytes_);
    if (removed == 0) removal_.reset();
    removed_bytes_ += removed;
  }
}

void CheckpointMaintenance::checkpoint_ended(bool is_committed) {
  if (!is_committed && removed_bytes_ > 0) removal_ = Removal{first_};
  was_large_ = is_committed && written_bytes_ >= kLargeCheckpointBytes;
  written_bytes_ = removed_bytes_ = 0;
}

Maintenance CheckpointMaintenance::advance(CheckpointDatabase& checkpoint, int looks_at_rest) {
  if (checkpoint.count_history(kPacksCounted)) return Maintenance::kMoreNow;
  if (was_large_ && looks_at_rest <= kLooksBetweenLargeCheckpoints) return Maintenance::kPollLater;
  const CheckpointSpace& space = checkpoint.space();
  const bool is_crowded = space.unused_bytes > most_unused(space);
  if (removal_ && !removal_->is_measured) measure(checkpoint);
  if (removal_ && (removal_->leaves_little || !is_crowded || !space.can_shrink)) {
    if (!checkpoint.drop_history(removal_->first, removal_->slice_bytes)) removal_.reset();
    return Maintenance::kMoreNow;
  }
  if (should_rewrite(checkpoint)) {
    rewrite(checkpoint);
    return Maintenance::kMoreNow;
  }
  const std::uint64_t stays = space.has_traces ? 0 : kUnusedAtRest;
  if (!space.can_shrink || space.unused_bytes <= stays) return Maintenance::kAll;
  const bool is_at_rest = looks_at_rest >= (space.has_traces ? kLooksUntilQuiet : kLooksUntilIdle);
  if (!is_crowded && !is_at_rest) return Maintenance::kPollLater;
  checkpoint.give_back(kSliceBytes / (1 + space.unused_bytes / kMostUnused));
  return Maintenance::kMoreNow;
}

void CheckpointMaintenance::measure(CheckpointDatabase& checkpoint) {
  const std::uint64_t bytes = checkpoint.history_below(removal_->first);
  removal_->leaves_little = checkpoint.space().used_bytes() <= bytes + kMostMovedAfterwards;
  removal_->slice_bytes =
      bytes > kMostOverwritten && checkpoint.space().can_shrink ? kLargeSliceBytes : kSliceBytes;
  removal_->is_measured = true;
}

/// Pages of a small checkpoint are moved sooner all at once than one by one.
bool CheckpointMaintenance::should_rewrite(const CheckpointDatabase& checkpoint) const {
  if (no_room_to_rewrite_) return false;
  const CheckpointSpace& space = checkpoint.space();
  const bool is_small = space.used_bytes() <= kMostRewrittenBytes;
  return checkpoint.should_convert() ||
         (space.can_shrink && is_small && space.unused_bytes > most_unused(space));
}

void CheckpointMaintenance::rewrite(CheckpointDatabase& checkpoint) {
  try {
    checkpoint.rewrite();
  } catch (const DiskFull&) {
    no_room_to_rewrite_ = true;  // page by page it takes less
  }
}

}  // namespace holdfast::storage
