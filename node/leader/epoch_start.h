#pragma once

#include <cstdint>

#include "base/random.h"
#include "base/time.h"
#include "node/proposals.h"
#include "state/command.h"

namespace holdfast::node {

/// Puts BeginEpoch in front of a leader's first command that may add to the history. The log accepts both
/// commands together or not at all. A leader that adds nothing begins no epoch.
class EpochStart {
 public:
  EpochStart(Proposals& proposals, std::uint64_t seed)
      : proposals_(proposals), random_(Random(seed).fork()) {}

  void start_leading() { has_begun_ = false; }
  void stop_leading() { is_needed_ = false; }
  /// The operation waits to be proposed.
  void queued(const state::Operation& operation);
  /// Puts BeginEpoch in front of the waiting commands, if they need an epoch.
  void add(ClusterTime now, WallTime wall_time);

 private:
  Proposals& proposals_;
  Random random_;
  bool is_needed_ = false;  // by a waiting command
  bool has_begun_ = false;  // in this term
};

}  // namespace holdfast::node
