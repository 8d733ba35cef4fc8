#pragma once

#include <cstdint>

namespace holdfast {

/// The lowest feature level at which members serve clients and talk to each other, and that clients accept.
/// Each release sets it to the level of the previous release. Ref: docs/internals/design.md#feature-levels
constexpr std::uint16_t kOldestServedLevel = 14;

}  // namespace holdfast
