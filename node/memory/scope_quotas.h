#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/result.h"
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

  explicit ScopeQuotas(const state::Machine& machine) : machine_(machine) {}

  /// Returns: null if the command adds nothing to a quota. This object must outlive the result.
  /// Errors: kDiskFull, with Reason::kQuotaExceeded.
  Result<Reservation> admit(const state::Command& command);

 private:
  using Growth = std::map<std::string, std::size_t>;  // by quota
  using Write = std::pair<LeaseId, std::uint64_t>;    // a session and a sequence number

  Reservation reserve(Growth growth, Write write);

  const state::Machine& machine_;
  Growth reserved_;
  std::multiset<Write> writes_;  // that have a reservation
};

}  // namespace holdfast::node
