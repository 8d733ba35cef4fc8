#include "rpc/write_admission.h"

#include <chrono>
#include <utility>

namespace holdfast::rpc {

WriteAdmission::WriteAdmission(Loop& loop, std::function<node::WritePace()> pace)
    : loop_(loop),
      pace_(std::move(pace)),
      waiting_(loop, 1, [this](std::size_t bytes) { return has_room(bytes); }) {}

void WriteAdmission::wait(node::FairTaskQueue::Owner owner, std::size_t bytes, Callback<void()> write) {
  Queued& queued = queued_.try_emplace(owner.connection, Queued{owner}).first->second;
  ++queued.writes;
  waiting_.add(queued.owner, bytes, [this, &queued, bytes, write = std::move(write)]() mutable {
    if (--queued.writes == 0) queued_.erase(std::uint64_t{queued.owner.connection});
    admit(bytes);
    passed_ = 0;
    write();
  });
}

void WriteAdmission::cancel(std::size_t bytes) {
  credit_ += std::exchange(spent_, 0);
  done(bytes);
}

bool WriteAdmission::refill(std::size_t bytes) {
  constexpr milliseconds kRefillInterval{2};
  const node::WritePace pace = pace_();
  const Instant now = loop_.recent();
  const double earned = pace.bytes_per_second * std::chrono::duration<double>(now - refilled_).count();
  refilled_ = now;
  const bool is_full = pace.bytes_per_second == 0 || earned >= static_cast<double>(pace.burst_bytes);
  credit_ =
      is_full ? pace.burst_bytes : std::min(pace.burst_bytes, credit_ + static_cast<std::size_t>(earned));
  if (credit_ >= std::min(bytes, pace.burst_bytes)) return true;
  if (!std::exchange(is_timer_set_, true)) {
    timer_ = loop_.after(kRefillInterval, [this] {
      is_timer_set_ = false;
      waiting_.resume();
    });
  }
  return false;
}

}  // namespace holdfast::rpc
