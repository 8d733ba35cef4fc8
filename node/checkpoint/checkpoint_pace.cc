#include "node/checkpoint/checkpoint_pace.h"

#include <algorithm>

namespace holdfast::node {

void CheckpointPace::applied(std::size_t bytes, std::size_t rows, Instant now) {
  bytes_ += bytes;
  if (bytes_ >= enough(rows)) due_ = now;
}

bool CheckpointPace::begins(std::size_t rows, Instant now) {
  if (now < due_) return false;
  const bool goes_on = bytes_ > seen_ && bytes_ < enough(rows);
  if (!is_large(rows) || !goes_on || now >= latest_) return true;
  seen_ = bytes_;
  due_ = std::min(now + options_.interval, latest_);
  return false;
}

void CheckpointPace::begun(Instant now) {
  due_ = now + options_.interval;
  latest_ = now + kMostIntervals * options_.interval;
}

void CheckpointPace::frozen() {
  bytes_ = seen_ = 0;
  drawn_percent_ = random_.between(100 - options_.spread_percent, 100 + options_.spread_percent);
}

WritePace write_pace(std::size_t unsaved_bytes, std::size_t window_bytes, Duration checkpoint_time) {
  // A write counts in the log, and in the history together with the value that it replaces.
  constexpr std::size_t kCopies = 3;
  constexpr std::size_t kMaxBurstBytes = 4 << 20;
  constexpr Duration kMinCheckpointTime = milliseconds(100);
  // Small writes and locks continue while a checkpoint makes no progress.
  const std::size_t min_rate = std::max<std::size_t>(window_bytes / 128, 128 << 10);

  const std::size_t burst = std::clamp<std::size_t>(window_bytes / 4 / kCopies, 1, kMaxBurstBytes);
  if (unsaved_bytes < window_bytes / 4) return {0, burst};
  const std::size_t room = (window_bytes - std::min(window_bytes, unsaved_bytes)) / kCopies;
  const std::chrono::duration<double> time = std::max(checkpoint_time, kMinCheckpointTime);
  return {std::max(static_cast<double>(room) / time.count(), static_cast<double>(min_rate)), burst};
}

void LogRetention::checkpoint_at(Index checkpoint) {
  saved_bytes_ = frozen_bytes_;
  if (checkpoint <= marks_.back().checkpoint) return;
  marks_.push_back({checkpoint, bytes_});
  while (marks_.size() > 1 && too_far(marks_[1])) marks_.pop_front();
}

void LogRetention::start_at(Index checkpoint) {
  marks_ = {{checkpoint, bytes_}};
  saved_bytes_ = frozen_bytes_ = bytes_;
}

Index LogRetention::through(Index held_by_all, std::optional<Index> served) const {
  const Index checkpoint = marks_.back().checkpoint;
  if (checkpoint.value() <= options_.entries_kept) return Index();
  const Index most(checkpoint.value() - options_.entries_kept);
  // The first checkpoint from which on what is kept fits.
  const Index least = too_far(marks_.front()) ? marks_[1].checkpoint : Index();
  Index through = std::min(most, std::max(held_by_all, least));
  if (served) through = std::min(through, *served);
  return through;
}

}  // namespace holdfast::node
