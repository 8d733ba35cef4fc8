#include "client/cpp/wait_rows.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <climits>

namespace holdfast::sdk {
namespace {

constexpr std::uint32_t kRowSize = 32;

/// Sleeps while the row is as `seen`, until `bit` is woken. Ref: futex(2), FUTEX_WAIT_BITSET
void sleep_on(WaitRows::Slot slot, std::uint32_t seen, const timespec* until) {
  static_assert(sizeof(slot.row->bits) == sizeof(std::uint32_t));
  ::syscall(SYS_futex, &slot.row->bits, FUTEX_WAIT_BITSET_PRIVATE, seen, until, nullptr, slot.bit);
}

/// `slot` may have several bits of its row.
void wake_all(WaitRows::Slot slot) {
  slot.row->bits.fetch_xor(slot.bit, std::memory_order_release);
  ::syscall(SYS_futex, &slot.row->bits, FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, nullptr, nullptr, slot.bit);
}

/// The clock of FUTEX_WAIT_BITSET.
std::chrono::nanoseconds monotonic_now() {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

}  // namespace

WaitRows::Slot WaitRows::take() {
  const std::lock_guard guard(mutex_);
  if (current_ == nullptr || current_->taken == kRowSize) {
    if (unused_.empty()) {
      current_ = &rows_.emplace_back();
    } else {
      current_ = unused_.back();
      unused_.pop_back();
    }
    current_->taken = 0;
  }
  ++current_->in_use;
  return {current_, 1U << current_->taken++};
}

void WaitRows::give_back(Slot slot) {
  const std::lock_guard guard(mutex_);
  if (--slot.row->in_use > 0) return;
  if (slot.row == current_) {
    current_->taken = 0;
  } else {
    unused_.push_back(slot.row);
  }
}

bool Waiter::wait(std::optional<std::chrono::milliseconds> limit) const {
  timespec until{};
  std::chrono::nanoseconds end{0};
  if (limit) {
    end = monotonic_now() + *limit;
    until = {static_cast<time_t>(end.count() / 1'000'000'000),
             static_cast<long>(end.count() % 1'000'000'000)};
  }
  while (true) {
    const std::uint32_t seen = slot_.row->bits.load(std::memory_order_acquire);
    if (((seen & slot_.bit) != 0) != was_set_) return true;
    if (limit && monotonic_now() >= end) return false;
    sleep_on(slot_, seen, limit ? &until : nullptr);
  }
}

void Waiter::wake() const { wake_all(slot_); }

bool Wakeups::add(std::shared_ptr<const Waiter> waiter) {
  const WaitRows::Slot slot = waiter->slot_;
  const auto known = std::find_if(bits_.begin(), bits_.end(),
                                  [&](const WaitRows::Slot& other) { return other.row == slot.row; });
  if (known == bits_.end()) {
    bits_.push_back(slot);
  } else {
    known->bit |= slot.bit;
  }
  // Until it is woken nobody else may get its slot.
  waiters_.push_back(std::move(waiter));
  return waiters_.size() == 1;
}

void Wakeups::run() {
  for (const WaitRows::Slot& slot : bits_) wake_all(slot);
  bits_.clear();
  waiters_.clear();
}

}  // namespace holdfast::sdk
