// Preloaded into a server or a command to slow down its disk and to change its clocks. faults.py and
// command_clock.py control it through the file that FAULT_FILE names. The directory FAULT_DIRECTORY can fail
// as a network file system does.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <poll.h>
#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <string>
#include <string_view>

namespace {

constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::int64_t kSyncStep = 10'000'000;

struct Faults {
  // In nanoseconds.
  std::atomic<std::int64_t> sync_time;
  std::atomic<std::int64_t> wall_offset;
  std::atomic<std::int64_t> monotonic_stop;  ///< the time at which the clock stops, or 0
  std::atomic<std::int64_t> wall_stop;
  std::atomic<std::int64_t> manual_time;  ///< replaces the monotonic clock and the boot clock, unless 0
  // The errno of an operation in FAULT_DIRECTORY, or 0.
  std::atomic<std::int64_t> lock_error;
  std::atomic<std::int64_t> directory_sync_error;
  std::atomic<std::int64_t> read_error;
  std::atomic<std::int64_t> size_error;
  std::atomic<std::int64_t> fatal_sync;  ///< the process is killed when it starts its Nth sync, unless 0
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

void count_sync() {
  static std::atomic<std::int64_t> syncs;
  if (++syncs == faults().fatal_sync) kill(getpid(), SIGKILL);
}

/// Returns whether an operation on `path` must fail, and then sets errno.
bool fails(std::string_view path, std::int64_t error) {
  const char* const directory = error == 0 ? nullptr : std::getenv("FAULT_DIRECTORY");
  if (directory == nullptr || !path.starts_with(directory)) return false;
  errno = static_cast<int>(error);
  return true;
}

bool fails(int file, std::int64_t error) {
  if (error == 0) return false;
  std::array<char, PATH_MAX> path{};
  const std::string link = "/proc/self/fd/" + std::to_string(file);
  return readlink(link.c_str(), path.data(), path.size() - 1) > 0 && fails(path.data(), error);
}

bool sync_fails(int file) {
  const std::int64_t error = faults().directory_sync_error;
  struct stat status {};
  return error != 0 && fstat(file, &status) == 0 && S_ISDIR(status.st_mode) && fails(file, error);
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

/// ThreadSanitizer's allocator reads the clock, and would deadlock if that opened the file or called dlsym().
bool is_loaded = false;

[[gnu::constructor]] void load() {
  static_cast<void>(std::signal(SIGURG, dump_counts));
  faults();
  original<clock_gettime>("clock_gettime");
  is_loaded = true;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc uses reserved names
int fsync(int file) {
  count_sync();
  delay_sync();
  return sync_fails(file) ? -1 : original<fsync>("fsync")(file);
}

int fdatasync(int file) {
  count_sync();
  delay_sync();
  return sync_fails(file) ? -1 : original<fdatasync>("fdatasync")(file);
}

// SQLite calls the 64-bit variants of fcntl() and pread().
int fcntl64(int file, int command, ...) {  // NOLINT(cert-dcl50-cpp): glibc's signature
  va_list arguments;
  va_start(arguments, command);
  void* const argument = va_arg(arguments, void*);
  va_end(arguments);
  const bool is_lock = command == F_GETLK || command == F_SETLK || command == F_SETLKW;
  if (is_lock && fails(file, faults().lock_error)) return -1;
  return original<fcntl64>("fcntl64")(file, command, argument);
}

ssize_t pread64(int file, void* bytes, size_t count, off64_t offset) {
  return fails(file, faults().read_error) ? -1 : original<pread64>("pread64")(file, bytes, count, offset);
}

int statvfs(const char* path, struct statvfs* status) noexcept {
  using Function = int (*)(const char*, struct statvfs*);
  static const auto real = reinterpret_cast<Function>(dlsym(RTLD_NEXT, "statvfs"));
  return fails(path, faults().size_error) ? -1 : real(path, status);
}

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  if (!is_loaded) return static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  const int result = original<clock_gettime>("clock_gettime")(clock, time);
  const std::int64_t now = to_nanoseconds(*time);
  if (clock == CLOCK_REALTIME)
    *time = to_timespec(limit_time(now, faults().wall_stop) + faults().wall_offset);
  if (clock == CLOCK_MONOTONIC) *time = to_timespec(limit_time(now, faults().monotonic_stop));
  const std::int64_t manual_time = faults().manual_time;
  if (manual_time != 0 && (clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME))
    *time = to_timespec(manual_time);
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
