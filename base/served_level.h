#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast {

/// The lowest feature level at which members serve clients and talk to each other, and that clients accept.
/// Each release sets it to the level of the previous release. Ref: docs/internals/design.md#feature-levels
constexpr std::uint16_t kOldestServedLevel = 14;

constexpr std::string_view kUpgradeProcedure =
    "to upgrade from a release before 0.8.0, stop all members and then start this version on each, or first "
    "run 0.8.0 on every member without --hold-feature-level";

}  // namespace holdfast
