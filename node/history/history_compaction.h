#pragma once

#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "node/history/history_limits.h"
#include "state/machine.h"

/// What a leader compacts by itself: pure. It goes by what all members know (state/history_marks.h), so that
/// it makes no difference who leads, and by cluster time, so that no clock that is ahead removes anything.
///
/// History of before the marks is of unknown age and size: it is as old as the first mark, and goes whole,
/// with the first that goes because of its size.
namespace holdfast::node {

/// Returns: what holds in this cluster if the options say `given`; both are set.
HistoryLimits limits_of(const HistoryLimits& given, const state::Machine& machine);

/// When there is enough to compact; none: not before more is changed. `limits`: both are set.
std::optional<ClusterTime> compaction_due(const HistoryLimits& limits, const state::Machine& machine);

/// Returns: the revision with which the history is to begin. Requires: compaction_due() is not after `now`.
Revision wanted_beginning(const HistoryLimits& limits, const state::Machine& machine, ClusterTime now);

/// Returns: the revision from which on at most half of the history remains. Zero if nothing can be compacted,
/// or if `limits` keep the history forever.
Revision halfway_beginning(const HistoryLimits& limits, const state::Machine& machine);

}  // namespace holdfast::node
