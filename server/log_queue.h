#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <thread>

#include "base/counters.h"
#include "base/time.h"

namespace holdfast::server {

/// Writes the server log on a thread of its own, so that a reader that stalls cannot stop the member. Lines
/// that do not fit in the queue are dropped and counted. Thread: any.
class LogQueue {
 public:
  static constexpr std::size_t kCapacityBytes = 512 << 10;
  /// In addition, for errors, so that the reason for an exit is not dropped.
  static constexpr std::size_t kReserveBytes = 32 << 10;
  static constexpr Duration kFlushTimeout = std::chrono::seconds(1);

  explicit LogQueue(int file);
  /// Flushes the queue. A writer that is still blocked is left behind.
  ~LogQueue();
  LogQueue(const LogQueue&) = delete;
  LogQueue& operator=(const LogQueue&) = delete;

  /// `line` ends with a newline.
  void add(std::string_view line, bool is_error);
  /// Returns: false if lines are still unwritten after kFlushTimeout.
  bool flush();

  const Counter& dropped() const;
  /// Returns: how many lines were dropped since the last such result, once the queue has drained.
  std::uint64_t take_gap();

 private:
  struct Shared;

  std::shared_ptr<Shared> shared_;  // owners: this object and the writer
  std::thread writer_;
};

}  // namespace holdfast::server
