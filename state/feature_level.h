#pragma once

#include <cstdint>

#include "base/result.h"
#include "base/served_level.h"
#include "state/old_levels.h"

/// What may be proposed in a cluster whose members do not all run the same version.
///
/// Every entry names the level that a member needs to understand it (its format version). The cluster has a
/// level of its own, which is replicated state: the leader raises it, through the log, once every member has
/// announced that it supports more. Nothing above it is proposed, and should it be proposed all the same,
/// every machine refuses it alike. It never goes down. docs/internals/design.md#feature-levels
namespace holdfast::state {

/// The highest level that this version understands.
constexpr std::uint16_t kSupportedLevel = 14;
static_assert(kSupportedLevel >= kOldestServedLevel);

/// Errors: kNotEnabled, for an operation that needs more than the cluster's level.
Result<void> check_level(std::uint16_t needed, std::uint16_t cluster_level);

}  // namespace holdfast::state
