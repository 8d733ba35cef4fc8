#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>

#include "base/callback.h"
#include "node/fair_task_queue.h"
#include "node/write_pace.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

/// Lets writes into the log. Only a few MiB are on their way to the disks at a time, and no faster than the
/// checkpoints can save them. The accounts, and the connections of each account, get equal shares of the
/// bytes, so a bulk writer waits, while a small write passes. Thread: the loop's.
class WriteAdmission {
 public:
  WriteAdmission(Loop& loop, std::function<node::WritePace()> pace);

  /// Returns: true if the write may start now. done() must follow once an admitted write has ended.
  /// A write with `is_release` passes the waiting writes of other connections.
  bool try_admit(std::uint64_t connection, std::size_t bytes, bool is_release) {
    const bool is_admitted =
        (waiting_.empty() && has_room(bytes)) ||
        (is_release && !queued_.contains(connection) && ++passed_ <= kMaxPassingReleases);
    if (is_admitted) admit(bytes);
    return is_admitted;
  }
  /// Admits and runs `write` in the owner's turn. The writes of a connection keep their order.
  void wait(node::FairTaskQueue::Owner owner, std::size_t bytes, Callback<void()> write);
  void done(std::size_t bytes) {
    bytes_ -= bytes;
    if (!waiting_.empty() && bytes_ < kMaxBytes) waiting_.resume();
  }
  /// Instead of done(), for an admitted write that was never proposed.
  void cancel(std::size_t bytes);

 private:
  static constexpr std::size_t kMaxBytes = 4 << 20;
  // Limited, so that a flood of releases cannot starve the other writes.
  static constexpr std::size_t kMaxPassingReleases = 1024;

  /// A connection's user can change, so its waiting writes all use the account of the first.
  struct Queued {
    node::FairTaskQueue::Owner owner;
    std::size_t writes = 0;
  };

  bool has_room(std::size_t bytes) { return bytes_ < kMaxBytes && (credit_ >= bytes || refill(bytes)); }
  void admit(std::size_t bytes) {
    bytes_ += bytes;
    spent_ = std::min(credit_, bytes);
    credit_ -= spent_;
  }
  /// Returns: whether the credit covers the write now. If it does not, the queue is resumed later.
  bool refill(std::size_t bytes);

  Loop& loop_;
  const std::function<node::WritePace()> pace_;
  std::size_t bytes_ = 0;   // on their way
  std::size_t passed_ = 0;  // releases since a waiting write was last admitted
  std::size_t credit_ = 0;  // a token bucket of bytes
  std::size_t spent_ = 0;   // of the credit, by the last admitted write
  Instant refilled_;
  std::unique_ptr<Loop::Timer> timer_;
  bool is_timer_set_ = false;
  std::unordered_map<std::uint64_t, Queued> queued_;  // by connection
  node::FairTaskQueue waiting_;
};

}  // namespace holdfast::rpc
