// The linker redirects the functions at the end of this file (--wrap in CMakeLists.txt), so the library under
// test is the one that ships. Each timerfd becomes an eventfd, which the clock signals when the timer is due.
#include "tests/client/manual_clock.h"

#include <linux/futex.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "base/check.h"
#include "client/cpp/clock.h"

namespace holdfast::fake {

using SteadyTime = std::chrono::steady_clock::time_point;

SteadyTime real_steady_now() asm("__real__ZNSt6chrono3_V212steady_clock3nowEv");
int real_timerfd_create(int clock, int flags) asm("__real_timerfd_create");
int real_timerfd_settime(int timer, int flags, const itimerspec* time,
                         itimerspec* old) asm("__real_timerfd_settime");
int real_epoll_ctl(int epoll, int operation, int descriptor, epoll_event* event) asm("__real_epoll_ctl");
int real_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) asm("__real_epoll_wait");
long real_syscall(long number, ...) asm("__real_syscall");

namespace {

constexpr std::chrono::seconds kRealTimeLimit{30};
/// Later than any real reading, because a loop reads the clock before it creates its first timer.
constexpr SteadyTime kSteadyOrigin{std::chrono::years(50)};
/// Different from kSteadyOrigin, so that code which mixes the two clocks fails.
constexpr Instant kBootOrigin{std::chrono::years(60)};

std::atomic<bool> is_manual = false;
std::atomic<Duration> boot_time{Duration(0)};
std::atomic<Duration> steady_time{Duration(0)};

struct ManualTimer {
  const std::atomic<Duration>* clock = nullptr;
  std::optional<Duration> due = {};
};

struct ManualLoop;
std::mutex loops_mutex;  // guards `loops` and their fields
std::condition_variable loops_changed;
std::set<ManualLoop*> loops;

struct ManualLoop {
  ManualLoop() {
    const std::lock_guard guard(loops_mutex);
    loops.insert(this);
  }
  ~ManualLoop() {
    const std::lock_guard guard(loops_mutex);
    loops.erase(this);
    loops_changed.notify_all();
  }

  std::optional<int> blocked_on;      ///< its epoll descriptor
  std::map<int, ManualTimer> timers;  ///< by descriptor; a loop closes its timers only when it ends
  std::set<int> descriptors;          ///< that it has registered with epoll; some may be closed
};

thread_local std::optional<ManualLoop> own_loop;
thread_local bool is_test_thread = false;

bool is_readable(int descriptor, int timeout_ms) {
  pollfd polled{descriptor, POLLIN, 0};
  return ::poll(&polled, 1, timeout_ms) > 0;
}

std::uint16_t port_of(int socket, decltype(::getsockname) get_name) {
  sockaddr_in address{};
  socklen_t size = sizeof(address);
  get_name(socket, reinterpret_cast<sockaddr*>(&address), &size);
  return address.sin_port;
}

/// A busy kernel may deliver a loopback packet after the system call that sent it has returned.
bool has_packets_in_flight() {
  std::set<std::pair<std::uint16_t, std::uint16_t>> ends;
  bool is_unacknowledged = false;
  for (const ManualLoop* loop : loops) {
    for (const int socket : loop->descriptors) {
      tcp_info info{};
      socklen_t size = sizeof(info);
      if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) continue;
      if (info.tcpi_state == TCP_SYN_SENT) return true;
      if (info.tcpi_state != TCP_ESTABLISHED) continue;
      const int enabled = 1;
      ::setsockopt(socket, IPPROTO_TCP, TCP_QUICKACK, &enabled, sizeof(enabled));
      int unacknowledged_bytes = 0;
      ::ioctl(socket, SIOCOUTQ, &unacknowledged_bytes);
      is_unacknowledged |= unacknowledged_bytes > 0;
      ends.emplace(port_of(socket, ::getsockname), port_of(socket, ::getpeername));
    }
  }
  const auto has_no_peer = [&ends](const auto& end) { return !ends.contains({end.second, end.first}); };
  return is_unacknowledged || std::ranges::any_of(ends, has_no_peer);
}

/// Returns: a lock that keeps all loops idle.
std::unique_lock<std::mutex> await_idle_loops() {
  const auto is_idle = [](const ManualLoop* loop) {
    return loop->blocked_on && !is_readable(*loop->blocked_on, 0);
  };
  const auto are_idle = [&is_idle] { return std::ranges::all_of(loops, is_idle); };
  const SteadyTime limit = real_steady_now() + kRealTimeLimit;
  std::unique_lock lock(loops_mutex);
  // A packet can arrive between the first two checks.
  while (!are_idle() || has_packets_in_flight() || !are_idle()) {
    INVARIANT(real_steady_now() < limit, "the event loops do not become idle");
    loops_changed.wait_for(lock, std::chrono::microseconds(200));
  }
  return lock;
}

void pass_time(Duration duration) {
  boot_time = boot_time.load() + duration;
  steady_time = steady_time.load() + duration;
}

/// Advances to the next timer, but at most by `limit`. Returns: whether a timer was due.
/// Requires: await_idle_loops().
bool fire_next_timers(Duration limit) {
  for (const ManualLoop* loop : loops) {
    for (const auto& [descriptor, timer] : loop->timers) {
      if (timer.due) limit = std::clamp(*timer.due - timer.clock->load(), Duration(0), limit);
    }
  }
  pass_time(limit);
  bool has_fired = false;
  for (ManualLoop* loop : loops) {
    for (auto& [descriptor, timer] : loop->timers) {
      if (!timer.due || *timer.due > timer.clock->load()) continue;
      timer.due.reset();
      ::eventfd_write(descriptor, 1);
      has_fired = true;
    }
  }
  return has_fired;
}

}  // namespace

ManualClock::ManualClock() {
  boot_time = steady_time = Duration(0);
  is_manual = is_test_thread = true;
}

ManualClock::~ManualClock() {
  const std::lock_guard guard(loops_mutex);
  INVARIANT(loops.empty(), "the clock must outlive the clients and services that use it");
  is_manual = is_test_thread = false;
}

Duration ManualClock::elapsed() { return boot_time; }

void ManualClock::settle() { await_idle_loops(); }

void ManualClock::advance(Duration duration) {
  INVARIANT(duration >= Duration(0), "time does not go back");
  const Duration end = elapsed() + duration;
  for (bool has_fired = true; has_fired;) {
    const auto lock = await_idle_loops();
    has_fired = fire_next_timers(end - elapsed());
  }
}

bool ManualClock::advance_until(const std::function<bool()>& condition) {
  const SteadyTime limit = real_steady_now() + kRealTimeLimit;
  for (settle(); !condition(); settle()) {
    if (real_steady_now() >= limit) return false;
    const auto lock = await_idle_loops();
    fire_next_timers(std::chrono::seconds(1));
  }
  return true;
}

void ManualClock::pause_process(Duration duration) {
  const auto lock = await_idle_loops();
  pass_time(duration);
}

void ManualClock::suspend_machine(Duration duration) {
  const auto lock = await_idle_loops();
  boot_time = boot_time.load() + duration;
}

SteadyTime wrap_steady_now() asm("__wrap__ZNSt6chrono3_V212steady_clock3nowEv");
SteadyTime wrap_steady_now() { return own_loop ? kSteadyOrigin + steady_time.load() : real_steady_now(); }

int wrap_timerfd_create(int clock, int flags) asm("__wrap_timerfd_create");
int wrap_timerfd_create(int clock, int flags) {
  if (!is_manual) return real_timerfd_create(clock, flags);
  if (!own_loop) own_loop.emplace();
  const int timer = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  const std::lock_guard guard(loops_mutex);
  own_loop->timers[timer] = {clock == CLOCK_BOOTTIME ? &boot_time : &steady_time};
  return timer;
}

int wrap_timerfd_settime(int timer, int flags, const itimerspec* time,
                         itimerspec* old) asm("__wrap_timerfd_settime");
int wrap_timerfd_settime(int timer, int flags, const itimerspec* time, itimerspec* old) {
  if (!own_loop) return real_timerfd_settime(timer, flags, time, old);
  const std::lock_guard guard(loops_mutex);
  eventfd_t expirations = 0;
  ::eventfd_read(timer, &expirations);
  ManualTimer& changed = own_loop->timers.at(timer);
  changed.due.reset();
  const auto delay =
      std::chrono::seconds(time->it_value.tv_sec) + std::chrono::nanoseconds(time->it_value.tv_nsec);
  // asio and BootAlarm both set one nanosecond for a timer that is already due. Zero stops the timer.
  if (delay >= Duration(1)) {
    changed.due = changed.clock->load() + std::chrono::ceil<Duration>(delay);
  } else if (delay.count() > 0) {
    ::eventfd_write(timer, 1);
  }
  return 0;
}

int wrap_epoll_ctl(int epoll, int operation, int descriptor, epoll_event* event) asm("__wrap_epoll_ctl");
int wrap_epoll_ctl(int epoll, int operation, int descriptor, epoll_event* event) {
  if (own_loop && operation == EPOLL_CTL_ADD) {
    const std::lock_guard guard(loops_mutex);
    own_loop->descriptors.insert(descriptor);
  }
  return real_epoll_ctl(epoll, operation, descriptor, event);
}

/// The loop counts as busy before it takes its events, so it never looks idle while it has work.
int wrap_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) asm("__wrap_epoll_wait");
int wrap_epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) {
  if (!own_loop || timeout_ms == 0) return real_epoll_wait(epoll, events, count, timeout_ms);
  std::unique_lock lock(loops_mutex);
  own_loop->blocked_on = epoll;
  lock.unlock();
  loops_changed.notify_all();
  is_readable(epoll, timeout_ms);
  lock.lock();
  own_loop->blocked_on.reset();
  lock.unlock();
  return real_epoll_wait(epoll, events, count, 0);
}

/// A blocking call of the client waits on a futex: see client/cpp/wait_rows.cc.
long wrap_syscall(long number, void* word, long operation, long value, void* timeout, long fifth,
                  long sixth) asm("__wrap_syscall");
long wrap_syscall(long number, void* word, long operation, long value, void* timeout, long fifth,
                  long sixth) {
  if (!is_test_thread || number != SYS_futex || static_cast<int>(operation) != FUTEX_WAIT_BITSET_PRIVATE ||
      timeout != nullptr)
    return real_syscall(number, word, operation, value, timeout, fifth, sixth);
  const auto& bits = *static_cast<const std::atomic<std::uint32_t>*>(word);
  const bool is_woken = ManualClock::advance_until([&] { return bits != static_cast<std::uint32_t>(value); });
  INVARIANT(is_woken, "a blocking call does not return");
  return 0;
}

}  // namespace holdfast::fake

namespace holdfast::sdk {

// Replaces client/cpp/boot_clock.cc.
Instant now() {
  if (fake::is_manual) return fake::kBootOrigin + fake::boot_time.load();
  return Instant(std::chrono::duration_cast<Duration>(fake::real_steady_now().time_since_epoch()));
}

}  // namespace holdfast::sdk
