#pragma once

#include <algorithm>
#include <cstdint>

#include "base/random.h"
#include "bench/fleet/own_lag.h"
#include "bench/load.h"
#include "net/event_loop.h"

namespace holdfast::bench::fleet {

/// The state that all instances of a process share.
struct Context {
  net::EventLoop& loop;
  const Load& load;
  Random random;
  /// Called with the value of the setting whenever an instance receives a change.
  Callback<void(std::uint64_t)> setting_received;

  std::uint64_t dials = 0;    ///< connection attempts
  std::uint64_t expired = 0;  ///< leases that ended although their instances were running
  std::string last_error = {};
  OwnLag own_lag{loop};

  Duration between(Duration low, Duration high) {
    return Duration(random.between(low.count(), high.count()));
  }
  /// Doubles `pause` within the limits. Returns: the new pause with jitter.
  Duration back_off(Duration& pause, Duration first, Duration longest) {
    pause = std::min(std::max(2 * pause, first), longest);
    return between(pause / 2, pause);
  }
  /// The backoff of streams and of repeated registrations.
  Duration back_off_in_background(Duration& pause) {
    return back_off(pause, milliseconds(100), milliseconds(5000));
  }
};

}  // namespace holdfast::bench::fleet
