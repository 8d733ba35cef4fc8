#pragma once

#include "base/ids.h"
#include "base/time.h"

namespace holdfast::state {

/// Where the times in the key history go back. All fields are zero if the wall time was never corrected.
struct WallCorrections {
  Revision revision;     ///< the last revision before the newest correction
  WallTime newest{0};    ///< the time that the newest correction has set
  WallTime earliest{0};  ///< the lowest such time among the corrections that the history may still contain
  WallTime replaced{0};  ///< the time that the newest correction has replaced
};

}  // namespace holdfast::state
