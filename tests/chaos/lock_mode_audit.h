#pragma once

#include <cstdint>
#include <vector>

#include "base/time.h"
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

/// The `until` of a kClaim record whose lock reported `safe_for` at or after `now`. A lock with no time left
/// proves nothing: a paused client may have lost it long before `now`.
inline std::int64_t certainly_held_until(std::int64_t now, Duration safe_for) {
  return safe_for > Duration(0) ? now + safe_for.count() : 0;
}

/// Checks the kClaim records. Tokens order the grants of a lock, so a hold was in place at a grant if its
/// token is lower and it was safe until after that grant's response.
///  - Every grant is compatible with the holds that were in place.
///  - A downgrade has a new token, and the lock has no grant between its two tokens.
void check_lock_modes(const std::vector<Record>& history, Judgement& judgement);

}  // namespace holdfast::chaos
