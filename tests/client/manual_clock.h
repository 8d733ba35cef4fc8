#pragma once

#include <functional>

#include "base/time.h"

namespace holdfast::fake {

/// Controls sdk::now(), and the clock and timers of every event loop that starts while this object exists.
///
/// Time passes only while all loops are idle, so the speed of the machine cannot change a result. A blocking
/// call of the client on the test's thread advances the clock from timer to timer until the call returns.
/// Waits with a time limit on other threads than the loops', such as Lock::wait_lost(), use real time.
///
/// Requires: it outlives those loops, and both ends of their connections are in this process.
/// Thread: the test's.
class ManualClock {
 public:
  ManualClock();
  ~ManualClock();
  ManualClock(const ManualClock&) = delete;
  ManualClock& operator=(const ManualClock&) = delete;

  /// The time since construction. Thread: any.
  static Duration elapsed();

  /// Waits until the loops have handled all messages. No time passes.
  static void settle();
  /// Runs each timer at its exact time, including the timers that are due at the end.
  static void advance(Duration duration);
  static void advance_to(Duration time) { advance(time - elapsed()); }
  /// Advances from timer to timer. Returns: false if the condition is still false after 30 s of real time.
  static bool advance_until(const std::function<bool()>& condition);

  /// Time passes as for a stopped process. The overdue timers wait for the next advance().
  static void pause_process(Duration duration);
  /// Like pause_process(), but only CLOCK_BOOTTIME advances.
  static void suspend_machine(Duration duration);
};

}  // namespace holdfast::fake
