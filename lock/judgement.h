#pragma once

#include "base/claim_verdict.h"
#include "base/ids.h"
#include "base/time.h"
#include "lock/lock_table.h"

namespace holdfast::lock {

/// Compares what a client believes about its claim with the table. `ttl` is that of the lease.
/// Takes time in proportion to the number of the lease's claims.
ClaimVerdict judge_claim(const LockTable& locks, LeaseId lease, const ClaimBelief& belief, milliseconds ttl,
                         ClusterTime now);

}  // namespace holdfast::lock
