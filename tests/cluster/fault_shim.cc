// Preloaded into a server to slow down its disk and to change its clocks. faults.py controls it through the
// file that FAULT_FILE names.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <poll.h>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::int64_t kSyncStep = 10'000'000;
constexpr std::int64_t kSlowdown = 100;

/// In nanoseconds.
struct Faults {
  std::atomic<std::int64_t> sync_time;
  std::atomic<std::int64_t> wall_offset;
  std::atomic<std::int64_t> slow_since;  ///< from this monotonic time on, time passes kSlowdown times slower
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
  const std::int64_t since = faults().slow_since;
  if (clock == CLOCK_REALTIME) *time = to_timespec(now + faults().wall_offset);
  if (clock == CLOCK_MONOTONIC && since != 0 && now > since)
    *time = to_timespec(since + (now - since) / kSlowdown);
  return result;
}

int timerfd_settime(int timer, int flags, const itimerspec* wanted, itimerspec* old) noexcept {
  itimerspec real = *wanted;
  if (flags == 0 && faults().slow_since != 0)
    real.it_value = to_timespec(to_nanoseconds(real.it_value) * kSlowdown);
  return original<timerfd_settime>("timerfd_settime")(timer, flags, &real, old);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* until) {
  const std::int64_t since = faults().slow_since;
  const timespec real =
      since == 0 ? *until : to_timespec(since + (to_nanoseconds(*until) - since) * kSlowdown);
  return original<pthread_cond_clockwait>("pthread_cond_clockwait")(condition, mutex, clock, &real);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
