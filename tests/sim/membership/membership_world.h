#pragma once

#include <cstdint>
#include <optional>

#include "tests/sim/membership/site.h"

namespace holdfast::sim::automatic {

struct Outcome {
  std::optional<Failure> failure;
  Counts counts;
  std::uint64_t trace_digest = 0;
};

/// Runs the world of a seed: installs a cluster, scales it under faults, heals the faults, and waits for the
/// cluster to converge. With `trace`, it prints every event.
Outcome run_world(std::uint64_t seed, bool trace);

}  // namespace holdfast::sim::automatic
