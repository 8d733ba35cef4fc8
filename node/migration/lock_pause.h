#pragma once

#include "base/logging.h"
#include "base/time.h"
#include "node/options.h"
#include "state/machine.h"

namespace holdfast::node {

/// Returns and logs for how long a restored cluster grants no locks, so that the holders that its backup
/// lacks can stop. Requires: the state is a backup's. Ref: docs/internals/design.md#the-lock-pause
milliseconds decide_lock_pause(const Options& options, const state::Machine& machine, LogSink& logging);

}  // namespace holdfast::node
