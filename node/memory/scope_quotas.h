#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/result.h"
#include "node/memory/net_effect.h"
#include "state/command.h"
#include "state/machine.h"

namespace holdfast::node {

/// Enforces the quotas of state/quotas.h on the leader, before a command is proposed.
///
///     0 ------------------ the quota ------------------------ plus a tenth, or at least 256 KiB
///                          rejects new keys and new runs      rejects claims, instances and leased keys
///
/// The second threshold lets a team lock and register while its keys fill the quota.
class ScopeQuotas {
 public:
  /// Counts toward the quotas while it exists. Owner: the command's proposal.
  using Reservation = std::shared_ptr<void>;

  ScopeQuotas(const state::Machine& machine, const Credits& credits) : machine_(machine), credits_(credits) {}

  /// `net`: if not null, replaces the estimate of the command. `assumed`: if not null, is added to the use.
  /// Returns: null if the command adds nothing to a quota. This object must outlive the result.
  /// Errors: kDiskFull, with Reason::kQuotaExceeded.
  Result<Reservation> admit(const state::Command& command, const NetEffect* net,
                            const Growth* assumed = nullptr);

 private:
  using Write = std::pair<LeaseId, std::uint64_t>;  // a session and a sequence number

  Reservation reserve(Growth growth, Write write);

  const state::Machine& machine_;
  const Credits& credits_;
  Growth reserved_;
  std::multiset<Write> writes_;  // that have a reservation
};

}  // namespace holdfast::node
