#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/result.h"
#include "state/command.h"
#include "state/machine.h"

namespace holdfast::node {

/// Enforces the rules of config/rule_table.h on the leader, before a command is proposed. No write that
/// follows a rule in the log violates the rule.
///
/// The applied state lacks the commands that are still undecided. If such a command could change the verdict,
/// the write fails with kUnavailable, and the call layer retries it.
/// Ref: docs/internals/design.md#rules
class RuleGuard {
 public:
  /// Marks the command as undecided while it exists. Owner: the command's proposal.
  using Reservation = std::shared_ptr<void>;

  explicit RuleGuard(const state::Machine& machine) : machine_(machine) {}

  /// Changes the release of a Consul lock so that a violating value is not written.
  /// `is_current`: the machine has applied all entries of earlier terms. Otherwise the rules are not checked,
  /// and the command must be withdrawn if must_check_again() is true when the machine is current.
  /// Returns: usually null. This object must outlive the result.
  /// Errors: kInvalidArgument with Reason::kRuleViolated; kUnavailable.
  Result<Reservation> admit(state::Command& command, bool is_current);

  bool must_check_again() const { return !machine_.tables().rules.empty(); }

 private:
  class Check;
  using Write = std::pair<LeaseId, std::uint64_t>;  // a session and a sequence number

  const state::Machine& machine_;
  std::list<config::KeyRange> changing_scopes_;
  // The keys under no-delete that an undecided put may create, or detach from their lease or session.
  std::multiset<std::string, std::less<>> changing_keys_;
  // The undecided writes of keys under no-delete. Their retries may find that the lease has ended.
  std::multiset<Write> writes_;
};

}  // namespace holdfast::node
