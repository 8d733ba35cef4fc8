#pragma once

#include <cstddef>
#include <filesystem>
#include <utility>

#include "base/logging.h"
#include "raft/types.h"
#include "server/start/wait_reminder.h"

namespace holdfast::server {

/// The number in --member-count-file.
class MemberCount {
 public:
  /// `logging` must outlive this object.
  MemberCount(std::filesystem::path file, LogSink& logging) : file_(std::move(file)), logging_(logging) {}

  /// Reads the file again if the last read is old. Keeps the last valid number while the file is invalid.
  std::size_t at(Instant now);
  void warn_if_below(std::size_t size, Instant now);

 private:
  const std::filesystem::path file_;
  LogSink& logging_;
  std::size_t count_ = raft::kMaxVoters;  // A number that is too high only makes a member wait.
  Instant next_read_;
  WaitReminder reminder_;
  WaitReminder low_reminder_;
};

}  // namespace holdfast::server
