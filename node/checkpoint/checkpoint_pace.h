#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "node/write_pace.h"
#include "raft/types.h"

/// When the next checkpoint is due: pure.
///
/// What a checkpoint costs is mostly the pages that it changes, and in a large state every change is on a
/// page of its own, until there are many of them. (The configuration does not count: its rows may lag behind
/// the checkpoint, docs/internals/design.md#lagging-rows.) So a checkpoint of a large state waits,
/// while changes go on coming, until they are in proportion to it: to replay them after a crash then takes
/// less than to load the state, and a page carries several of them. A longer interval for every state would
/// only lengthen the log of those that are small.
///
/// How much is enough is drawn anew for each image. All members apply the same commands, and would else write
/// their checkpoints at the same moments, when a quorum's logs wait for the disk; apart, there is a quorum
/// that does not.
namespace holdfast::node {

class CheckpointPace {
 public:
  struct Options {
    Duration interval;        ///< between two checkpoints of a state that is not large
    std::size_t after_bytes;  ///< of commands since the last checkpoint, more or less: then it is due at once
    std::size_t spread_percent;  ///< how much more or less, at most: drawn from `seed`
    std::uint64_t seed;
  };
  /// A state is large if this, times its rows, is above `after_bytes`; then it is what `after_bytes` was.
  static constexpr std::size_t kBytesPerRow = 64;
  /// Intervals after which a checkpoint is due whatever comes.
  static constexpr int kMostIntervals = 6;

  CheckpointPace(Options options, Instant now) : options_(options), random_(options.seed) {
    begun(now);
    frozen();
  }

  /// A command of that size was applied to a state of so many rows.
  void applied(std::size_t bytes, std::size_t rows, Instant now);
  /// Returns: whether a checkpoint is to begin now. If not, due() tells when to ask again.
  bool begins(std::size_t rows, Instant now);
  /// One begins.
  void begun(Instant now);
  /// What is applied from now on is for the next one.
  void frozen();
  /// Enough was applied since the last checkpoint to make one of a state that is not large due.
  bool is_heavy() const { return bytes_ >= drawn(options_.after_bytes); }
  Instant due() const { return due_; }

 private:
  bool is_large(std::size_t rows) const { return rows * kBytesPerRow > options_.after_bytes; }
  std::size_t enough(std::size_t rows) const {
    return drawn(std::max(options_.after_bytes, rows * kBytesPerRow));
  }
  std::size_t drawn(std::size_t bytes) const { return bytes * drawn_percent_ / 100; }

  const Options options_;
  Random random_;
  Instant due_;
  Instant latest_;
  std::size_t drawn_percent_ = 100;  // of what is enough on average
  std::size_t bytes_ = 0;            // of commands that the next checkpoint covers
  std::size_t seen_ = 0;             // of them, when it was last put off
};

/// Spreads the free part of `window_bytes` over the time that a checkpoint takes. A writer that is faster
/// than the checkpoints thus slows down gradually, and never has to stop until a checkpoint ends.
/// `unsaved_bytes`: the memory of the writes that no durable checkpoint contains.
/// Ref: docs/internals/design.md#pacing
WritePace write_pace(std::size_t unsaved_bytes, std::size_t window_bytes, Duration checkpoint_time);

/// How much of the log stays below the newest durable image. What another member lacks is kept for it, so
/// that a short absence costs no snapshot; but only up to a bound, so that one that is gone for ever costs no
/// more than that.
///
///      compacted          kept for those that lag           always kept
///     ----------------|------------------------------|------------------------| newest checkpoint | ... |
///     last
///                     `- at most bytes_kept ---------+- entries_kept ---------'
class LogRetention {
 public:
  struct Options {
    std::uint64_t entries_kept = 100;
    std::size_t bytes_kept = 64 << 20;
  };
  /// What an entry is counted for besides its payload.
  static constexpr std::size_t kEntryBytes = 96;

  LogRetention(Options options, Index checkpoint) : options_(options), marks_{{checkpoint, 0}} {}

  void applied(const raft::Entry& entry) { bytes_ += entry.payload.size() + kEntryBytes; }
  /// The next checkpoint contains all that was applied so far.
  void frozen() { frozen_bytes_ = bytes_; }
  /// Of the entries that no durable checkpoint contains.
  std::size_t unsaved_bytes() const { return bytes_ - saved_bytes_; }
  /// A new checkpoint is durable.
  void checkpoint_at(Index checkpoint);
  /// The checkpoint came from another member: what was below is gone.
  void start_at(Index checkpoint);

  /// Through which index the log may be compacted. `held_by_all`: every member has the log up to here.
  /// `served`: a checkpoint there is being sent to somebody, who goes on from it.
  Index through(Index held_by_all, std::optional<Index> served) const;

 private:
  struct Mark {
    Index checkpoint;
    std::uint64_t bytes = 0;  ///< applied up to there, since the process began
  };
  bool too_far(const Mark& mark) const { return marks_.back().bytes - mark.bytes > options_.bytes_kept; }

  const Options options_;
  std::uint64_t bytes_ = 0;
  std::uint64_t frozen_bytes_ = 0;
  std::uint64_t saved_bytes_ = 0;
  // Checkpoints, the newest last. The first is the highest from which on more than bytes_kept would be kept,
  // or the one that this process began with: nothing is known of what lies below that.
  std::deque<Mark> marks_;
};

}  // namespace holdfast::node
