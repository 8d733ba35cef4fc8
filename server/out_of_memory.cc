#include "server/out_of_memory.h"

#include <unistd.h>

#include <poll.h>
#include <pthread.h>
#include <array>
#include <cerrno>
#include <cstdio>
#include <ctime>
#include <new>
#include <string>
#include <tuple>

#include "server/logging.h"

// Null in a build without mimalloc.
extern "C" [[gnu::weak]] void mi_register_error(void (*handler)(int error, void* argument), void* argument);

namespace holdfast::server {

namespace {

// The line without its timestamp. It is prepared in advance, because the handlers cannot allocate.
struct PreparedLine {
  const char* before_time = "";
  std::array<char, 512> after_time{};
};
// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables): a new_handler takes no argument
PreparedLine prepared_line;
thread_local bool tolerates_failed_malloc = false;
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

void log_out_of_memory() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  std::tm utc{};
  gmtime_r(&now.tv_sec, &utc);
  std::array<char, 32> seconds{};
  std::strftime(seconds.data(), seconds.size(), "%FT%T", &utc);
  std::array<char, 640> line{};
  const int size = std::snprintf(line.data(), line.size(), "%s%s.%03ldZ%s\n", prepared_line.before_time,
                                 seconds.data(), now.tv_nsec / 1'000'000, prepared_line.after_time.data());
  // A full pipe must not keep the process from ending.
  pollfd log{STDERR_FILENO, POLLOUT, 0};
  if (poll(&log, 1, 1000) != 0)
    std::ignore = write(STDERR_FILENO, line.data(), static_cast<std::size_t>(size));
}

[[noreturn]] void log_and_exit() {
  log_out_of_memory();
  _exit(kOutOfMemory);
}

/// mimalloc's operator new aborts without calling the new_handler, but it reports the failure here first. So
/// do the C libraries' calls of malloc().
void on_mimalloc_error(int error, void* /*argument*/) {
  if (error != ENOMEM) return;
  if (!tolerates_failed_malloc) log_and_exit();
  log_out_of_memory();
}

}  // namespace

void exit_when_out_of_memory(LogFormat format) {
  const LogField explanation{"explanation",
                             "a memory allocation failed; give the member more memory, and check that "
                             "--max-memory is not 0 or above the real limit"};
  const bool is_json = format == LogFormat::kJson;
  const std::string rest = is_json ? "\"," + json_line(LogLevel::kError, "out_of_memory", {explanation})
                                   : " " + text_line(LogLevel::kError, "out_of_memory", {explanation});
  prepared_line.before_time = is_json ? R"({"time":")" : "";
  rest.copy(prepared_line.after_time.data(), prepared_line.after_time.size() - 1);
  tzset();  // gmtime_r() would allocate for the time zone at its first call
  std::set_new_handler(log_and_exit);
  if (mi_register_error != nullptr) mi_register_error(on_mimalloc_error, nullptr);
}

void use_small_thread_stacks() {
  constexpr std::size_t kStackBytes = 1 << 20;
  pthread_attr_t attributes;
  if (pthread_getattr_default_np(&attributes) != 0) return;
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

void tolerate_failed_malloc_on_this_thread() { tolerates_failed_malloc = true; }

}  // namespace holdfast::server
