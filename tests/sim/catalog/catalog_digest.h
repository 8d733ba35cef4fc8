#pragma once

#include <cstdint>

#include "state/machine.h"

namespace holdfast::sim {

/// A digest of the catalog's rows, the lock delays, and the lookups that a member rebuilds from a checkpoint.
/// Machine::digest() is stored in the checkpoint, so it does not show a row or a deadline that a restart
/// lost.
std::uint64_t catalog_digest(const state::Machine& machine);

}  // namespace holdfast::sim
