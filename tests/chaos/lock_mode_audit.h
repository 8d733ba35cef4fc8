#pragma once

#include <vector>

#include "tests/chaos/audit.h"

namespace holdfast::chaos {

/// How the hold of a kClaim record was acquired. All kinds but the first three are exclusive.
namespace hold_kind {
constexpr const char* kShared = "shared";
constexpr const char* kDowngraded = "downgraded";
constexpr const char* kPermit = "permit";
constexpr const char* kExclusive = "exclusive";
constexpr const char* kCandidate = "candidate";
constexpr const char* kMultiLock = "multi_lock";
constexpr const char* kOvertaking = "overtaking";     ///< nested, and ahead of a multi-lock claim
constexpr const char* kMinimumHold = "minimum_hold";  ///< `until` includes the minimum hold time
}  // namespace hold_kind

/// Checks the kClaim records. Tokens order the grants of a lock, so a hold was in place at a grant if its
/// token is lower and it was safe until after that grant's response.
///  - Every grant is compatible with the holds that were in place.
///  - A downgrade has a new token, and the lock has no grant between its two tokens.
void check_lock_modes(const std::vector<Record>& history, Judgement& judgement);

}  // namespace holdfast::chaos
