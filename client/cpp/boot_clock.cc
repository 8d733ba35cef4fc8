#include <time.h>

#include "base/check.h"
#include "client/cpp/clock.h"

// Alone in its file: a test that decides when time passes is linked with a clock of its own in this one's
// place.
namespace holdfast::sdk {

Instant now() {
  timespec time{};
  INVARIANT(clock_gettime(CLOCK_BOOTTIME, &time) == 0, "without a clock no lease can be trusted");
  return Instant(std::chrono::duration_cast<Duration>(std::chrono::seconds(time.tv_sec) +
                                                      std::chrono::nanoseconds(time.tv_nsec)));
}

}  // namespace holdfast::sdk
