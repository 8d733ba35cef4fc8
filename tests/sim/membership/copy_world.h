#pragma once

#include <cstdint>

#include "tests/sim/membership/membership_world.h"

namespace holdfast::sim::automatic {

/// Runs the world of a seed: starts a cluster, copies members or the whole cluster, and checks that the
/// copies do not harm the original. With `trace`, it prints every event. Ref: docs/internals/simulator.md,
/// "Copies"
Outcome run_copy_world(std::uint64_t seed, bool trace);

}  // namespace holdfast::sim::automatic
