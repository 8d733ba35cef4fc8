#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "base/callback.h"
#include "base/logging.h"
#include "base/time.h"
#include "net/alarm.h"
#include "net/event_loop.h"

namespace holdfast::net {

class BufferAccount;

/// Limits the memory that all connections together use for one kind of buffer. Each connection has a
/// BufferAccount, and each of its buffers has a BufferCharge. When the total exceeds the limit, the budget
/// evicts the largest accounts. Eviction runs as a separate task of the loop, never inside the code that
/// changed a charge, so it may destroy any connection. Thread: the loop's.
class BufferBudget {
 public:
  /// `kind` names the buffers in the log. The budget must outlive its open accounts.
  BufferBudget(EventLoop& loop, LogSink& logging, std::string_view kind, std::size_t limit_bytes)
      : loop_(loop), logging_(logging), kind_(kind), limit_bytes_(limit_bytes), eviction_(loop) {}

  /// A lower limit can cause evictions. If the limit falls below the peak use, the next eviction includes all
  /// stalled accounts.
  void set_limit(std::size_t bytes);

  std::string_view kind() const { return kind_; }
  std::size_t limit_bytes() const { return limit_bytes_; }
  std::size_t used_bytes() const { return used_bytes_; }
  std::uint64_t evictions() const { return evictions_; }

 private:
  friend BufferAccount;

  void schedule_eviction();
  void evict_largest();
  void warn(const BufferAccount& account);

  EventLoop& loop_;
  LogSink& logging_;
  const std::string_view kind_;

  std::size_t limit_bytes_;
  std::unordered_set<BufferAccount*> accounts_;
  std::size_t used_bytes_ = 0;
  std::size_t peak_bytes_ = 0;  // sampled by set_limit(), since all stalled accounts were last evicted
  std::uint64_t evictions_ = 0;
  Instant next_warning_ = Instant::min();
  bool is_eviction_scheduled_ = false;
  Alarm eviction_;
};

/// One connection's share of a budget. Owners: the connection's socket, its owner and its charges.
class BufferAccount : public std::enable_shared_from_this<BufferAccount> {
 public:
  /// `evict` should free `excess_bytes`. It must free some memory or close the account.
  BufferAccount(BufferBudget& budget, std::string address, Callback<void(std::size_t excess_bytes)> evict);
  ~BufferAccount() { close(); }
  BufferAccount(const BufferAccount&) = delete;
  BufferAccount& operator=(const BufferAccount&) = delete;

  /// Leaves the budget. Call it when the connection is closed: operations in flight keep their charges until
  /// their handlers have run, which may be after the budget is destroyed.
  void close();
  std::size_t bytes() const { return bytes_; }

 private:
  friend BufferBudget;
  friend class BufferCharge;

  void change(std::size_t old_bytes, std::size_t new_bytes);

  BufferBudget* budget_;  // null after close()
  const std::string address_;
  Callback<void(std::size_t)> evict_;
  std::size_t bytes_ = 0;
  Instant changed_at_ = {};
};

/// Charges the size of one buffer to an account. Without an account it does nothing.
class BufferCharge {
 public:
  /// Sizes are rounded down to a multiple of this, so a small message never reaches the account.
  static constexpr std::size_t kUnitBytes = 4096;

  explicit BufferCharge(std::shared_ptr<BufferAccount> account) : account_(std::move(account)) {}
  ~BufferCharge() { set(0); }
  BufferCharge(const BufferCharge&) = delete;
  BufferCharge& operator=(const BufferCharge&) = delete;

  void set(std::size_t bytes) {
    bytes -= bytes % kUnitBytes;
    if (bytes != bytes_ && account_) account_->change(std::exchange(bytes_, bytes), bytes);
  }
  /// The sum of all charges to the same account.
  std::size_t account_bytes() const { return account_ ? account_->bytes() : 0; }

 private:
  const std::shared_ptr<BufferAccount> account_;
  std::size_t bytes_ = 0;
};

}  // namespace holdfast::net
