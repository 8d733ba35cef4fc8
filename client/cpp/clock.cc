#include "client/cpp/clock.h"

#include <algorithm>

#include "net/kj_time.h"

namespace holdfast::sdk {

namespace {
// Timers count in nanoseconds of 64 bits; nothing here waits longer than this at a time.
constexpr Duration kLongestDelay = std::chrono::hours(24);
}  // namespace

milliseconds clamp_limit(milliseconds limit) {
  return std::clamp<milliseconds>(limit, milliseconds(0), std::chrono::years(100));
}

kj::Duration delay(Instant from, Instant until) {
  if (until <= from) {
    return 0 * kj::MICROSECONDS;
  }
  return until == kNever ? delay(kLongestDelay) : delay(until - from);
}

kj::Duration delay(Duration duration) {
  return net::to_kj(std::clamp<Duration>(duration, Duration(0), kLongestDelay));
}

}  // namespace holdfast::sdk
