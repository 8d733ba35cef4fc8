#pragma once

#include <kj/time.h>

#include "base/time.h"

namespace holdfast::net {

inline kj::Duration to_kj(Duration duration) { return duration.count() * kj::MICROSECONDS; }

inline Instant to_instant(kj::TimePoint when) {
  return Instant(Duration((when - kj::origin<kj::TimePoint>()) / kj::MICROSECONDS));
}

}  // namespace holdfast::net
