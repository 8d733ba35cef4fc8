// Preloaded into a server to slow down its disk and to change its clocks. faults.py controls it through the
// file that FAULT_FILE names.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <poll.h>
#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::int64_t kSyncStep = 10'000'000;

/// In nanoseconds.
struct Faults {
  std::atomic<std::int64_t> sync_time;
  std::atomic<std::int64_t> wall_offset;
  std::atomic<std::int64_t> monotonic_stop;  ///< the time at which the clock stops, or 0
  std::atomic<std::int64_t> wall_stop;
};

const Faults& faults() {
  static const void* const mapped = mmap(nullptr, sizeof(Faults), PROT_READ, MAP_SHARED,
                                         open(std::getenv("FAULT_FILE"), O_RDONLY | O_CLOEXEC), 0);
  return *static_cast<const Faults*>(mapped);
}

template <auto kFunction>
auto original(const char* name) {
  static const auto found = reinterpret_cast<decltype(kFunction)>(dlsym(RTLD_NEXT, name));
  return found;
}

std::int64_t to_nanoseconds(const timespec& time) { return time.tv_sec * kSecond + time.tv_nsec; }
timespec to_timespec(std::int64_t time) { return {time / kSecond, time % kSecond}; }

/// Sleeps in steps, so that a sync that hangs returns when the fault is removed.
void delay_sync() {
  for (std::int64_t waited = 0; waited < faults().sync_time; waited += kSyncStep)
    poll(nullptr, 0, kSyncStep / 1'000'000);
}

std::int64_t limit_time(std::int64_t now, std::int64_t stop) { return stop == 0 ? now : std::min(now, stop); }

bool has_clock_stopped() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return to_nanoseconds(now) == faults().monotonic_stop;
}

/// tests/cost makes callgrind write its counts before getsid(), which the server never calls. A signal
/// handler itself cannot be the trigger.
void dump_counts(int) { getsid(0); }

[[gnu::constructor]] void install_dump_handler() { static_cast<void>(std::signal(SIGURG, dump_counts)); }

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc uses reserved names
int fsync(int file) {
  delay_sync();
  return original<fsync>("fsync")(file);
}

int fdatasync(int file) {
  delay_sync();
  return original<fdatasync>("fdatasync")(file);
}

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int result = original<clock_gettime>("clock_gettime")(clock, time);
  const std::int64_t now = to_nanoseconds(*time);
  if (clock == CLOCK_REALTIME)
    *time = to_timespec(limit_time(now, faults().wall_stop) + faults().wall_offset);
  if (clock == CLOCK_MONOTONIC) *time = to_timespec(limit_time(now, faults().monotonic_stop));
  return result;
}

int timerfd_settime(int timer, int flags, const itimerspec* wanted, itimerspec* old) noexcept {
  itimerspec real = *wanted;
  if (flags == 0 && has_clock_stopped()) real.it_value = {};  // disarms the timer
  return original<timerfd_settime>("timerfd_settime")(timer, flags, &real, old);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* until) {
  if (has_clock_stopped() && to_nanoseconds(*until) > faults().monotonic_stop)
    return pthread_cond_wait(condition, mutex);
  return original<pthread_cond_clockwait>("pthread_cond_clockwait")(condition, mutex, clock, until);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
