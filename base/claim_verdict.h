#pragma once

#include <cstdint>

#include "base/ids.h"

/// What a renewal states about the claim of a lease, and how the leader judges that statement.
/// Ref: docs/internals/client-protocol.md, "Renewing a claim"
namespace holdfast {

struct ClaimBelief {
  std::uint64_t attempt = 0;    ///< zero: the lease has no claim
  Token token = {};             ///< zero: the application has not received a grant
  bool is_downgrading = false;  ///< a shared hold with a higher token may have replaced `token`
  bool is_finished = false;     ///< this claim and all earlier claims of the lease have ended
  friend bool operator==(const ClaimBelief&, const ClaimBelief&) = default;
};

/// Sent as schema::Leases::ClaimStatus: DO NOT CHANGE THE NUMBERS.
enum class ClaimStatus : std::uint8_t {
  kNone = 0,  ///< nothing was judged
  kAbsent = 1,
  kWaiting = 2,
  kHeld = 3,
  kLost = 4,  ///< the lease was not extended
};

struct ClaimVerdict {
  ClaimStatus status = ClaimStatus::kNone;
  Token token = {};  ///< with kHeld
  friend bool operator==(const ClaimVerdict&, const ClaimVerdict&) = default;
};

}  // namespace holdfast
