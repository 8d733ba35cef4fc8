#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace holdfast::sdk {

/// 32 threads that wait for the I/O thread, each on a bit of its own, which changes when it is woken. Answers
/// that come together wake their threads with one system call.
struct WaitRow {
  /// What the kernel waits on, in a cache line of its own: all 32 threads look at it.
  alignas(64) std::atomic<std::uint32_t> bits{0};
  // Guarded by the mutex of WaitRows.
  alignas(64) std::uint32_t taken = 0;  ///< bits that were given out since all were free
  std::uint32_t in_use = 0;
};

/// Calls that begin one after the other are mostly answered together: they get the bits of one row. Thread:
/// any.
class WaitRows {
 public:
  struct Slot {
    WaitRow* row = nullptr;
    std::uint32_t bit = 0;

    bool is_set() const { return (row->bits.load(std::memory_order_acquire) & bit) != 0; }
  };

  Slot take();
  void give_back(Slot slot);

 private:
  std::mutex mutex_;
  // Guarded by mutex_.
  std::deque<WaitRow> rows_;      // they stay where they are
  WaitRow* current_ = nullptr;    // whose bits are being given out
  std::vector<WaitRow*> unused_;  // without a thread that waits
};

/// One wait of one thread.
class Waiter {
 public:
  explicit Waiter(std::shared_ptr<WaitRows> rows)
      : rows_(std::move(rows)), slot_(rows_->take()), was_set_(slot_.is_set()) {}
  ~Waiter() { rows_->give_back(slot_); }
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  /// Returns: false if `limit` was over before wake(); none: as long as it takes.
  bool wait(std::optional<std::chrono::milliseconds> limit = std::nullopt) const;
  /// Once.
  void wake() const;

 private:
  friend class Wakeups;
  const std::shared_ptr<WaitRows> rows_;  // owners: the client and all that wait
  const WaitRows::Slot slot_;
  const bool was_set_;
};

/// Threads to wake together. Thread: the I/O thread.
class Wakeups {
 public:
  /// Returns: true if it is the first since run().
  bool add(std::shared_ptr<const Waiter> waiter);
  void run();

 private:
  std::vector<std::shared_ptr<const Waiter>> waiters_;  // owners: these, and the threads that wait
  std::vector<WaitRows::Slot> bits_;                    // to change, together for each row
};

}  // namespace holdfast::sdk
