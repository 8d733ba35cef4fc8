// Hides stalls of the test process from its event loops. The members of a test cluster and their clients
// share one thread, so a stall would otherwise cause an election and expire leases and deadlines before any
// of them could run. On a thread that runs an event loop, the steady clock follows real time, but advances by
// at most kMaxStep between two readings. Tests that link this file therefore cannot measure how long code
// blocks.
//
// The linker redirects the two functions at the end of this file (--wrap in CMakeLists.txt).
#include <sys/epoll.h>

#include <algorithm>
#include <chrono>
#include <optional>

namespace holdfast::test {

using SteadyTime = std::chrono::steady_clock::time_point;

SteadyTime real_steady_now() asm("__real__ZNSt6chrono3_V212steady_clock3nowEv");
int real_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) asm("__real_epoll_wait");

namespace {

constexpr std::chrono::steady_clock::duration kMaxStep = std::chrono::milliseconds(5);
/// An idle loop reads the clock this often. The interval is below kMaxStep, so that idle time counts in full.
constexpr int kIdleReadingIntervalMs = 4;

class StallFreeClock {
 public:
  SteadyTime read() {
    const SteadyTime real = real_steady_now();
    time_ += std::min(real - last_real_, kMaxStep);
    last_real_ = real;
    return time_;
  }

 private:
  SteadyTime last_real_ = real_steady_now();
  SteadyTime time_ = last_real_;
};

/// Other threads keep the real clock, because the kernel interprets the deadlines of condition variables.
thread_local std::optional<StallFreeClock> loop_clock;

}  // namespace

SteadyTime wrap_steady_now() asm("__wrap__ZNSt6chrono3_V212steady_clock3nowEv");
SteadyTime wrap_steady_now() { return loop_clock ? loop_clock->read() : real_steady_now(); }

/// Returns only when the real call would, so a loop that misses a wake-up still hangs. After a stall, asio's
/// timerfd fires before its timer is due, and asio sets the timerfd again.
int wrap_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) asm("__wrap_epoll_wait");
int wrap_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) {
  if (!loop_clock) loop_clock.emplace();
  if (timeout_ms >= 0) return real_epoll_wait(epoll, events, count, timeout_ms);
  int ready = 0;
  while (ready == 0) {
    loop_clock->read();
    ready = real_epoll_wait(epoll, events, count, kIdleReadingIntervalMs);
  }
  return ready;
}

}  // namespace holdfast::test
