#include "base/check.h"

#include <poll.h>
#include <unistd.h>
#include <cstdio>
#include <cstdlib>

namespace holdfast {

// Weak, because tests/sim/overrides.cc replaces it.
[[gnu::weak]] void invariant_broken(const char* file, int line, const char* condition, const char* why) {
  // A full pipe must not keep the process from ending.
  pollfd log{STDERR_FILENO, POLLOUT, 0};
  if (poll(&log, 1, 1000) == 0) std::abort();
  std::fprintf(stderr, "%s:%d: INVARIANT(%s) failed: %s\n", file, line, condition, why);
  std::fflush(stderr);
  std::abort();
}

}  // namespace holdfast
