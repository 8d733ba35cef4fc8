#pragma once

#include <set>

#include "state/machine.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Checks which leases a bulk revocation ends. The checker scans the rows to find the empty leases, and does
/// not use the tables' indexes by lease.
class RevocationChecker {
 public:
  explicit RevocationChecker(Verdict& verdict) : verdict_(verdict) {}

  /// Around each committed command.
  void before(const state::Command& command, const state::Machine& machine);
  /// Returns: the leases that must not be renewed from now on.
  std::set<LeaseId> after(const state::Command& command, const state::Applied& applied,
                          const state::Machine& machine);

 private:
  Verdict& verdict_;
  // The live leases that the command lists.
  std::set<LeaseId> empty_;
  std::set<LeaseId> in_use_;
  std::set<LeaseId> logins_;
};

}  // namespace holdfast::sim
