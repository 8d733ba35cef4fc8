#pragma once

#include <kj/time.h>

#include "base/time.h"

namespace holdfast::sdk {

/// A monotonic clock that goes on while the process is stopped and while the machine sleeps (CLOCK_BOOTTIME):
/// what a lease's holder must count by. Thread: any.
Instant now();

/// Clamps a caller's time limit to the range from zero to 100 years. Callers pass milliseconds::max() for
/// "forever", which overflows when it is converted to a finer unit or added to a clock.
milliseconds clamp_limit(milliseconds limit);

/// From `from` until `until` for a timer of the loop; zero if that is over.
kj::Duration delay(Instant from, Instant until);
kj::Duration delay(Duration duration);

}  // namespace holdfast::sdk
