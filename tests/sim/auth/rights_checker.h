#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>

#include "state/machine.h"
#include "tests/sim/auth/rights.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Indexes of the log, both included: those that were in force while something went on.
struct Span {
  Index first;
  Index last;
};

/// Follows the committed log with Rights of its own, holds each command against them, and keeps them for
/// every index, so that calls and watches can be judged.
class RightsChecker {
 public:
  using Users = std::set<UserId>;  ///< zero among them: nobody

  explicit RightsChecker(Verdict& verdict) : verdict_(verdict) {}

  /// The cluster begins with the users of a backup.
  void begin_with(const state::Machine& machine);
  /// Around each committed command.
  void before(const state::Command& command, const state::Machine& machine);
  void after(const state::Command& command, const state::Applied& applied, const state::Machine& machine);

  const Rights& newest() const { return history_.rbegin()->second; }
  /// All for whom the credentials stood at some moment.
  Users identify(const Credentials& shown, Span span) const;
  /// Whether there is a moment at which one of them was to be let pass, or to be refused.
  bool may_pass(const Users& users, const Needs& needs, Span span) const;
  bool may_refuse(const Users& users, const Credentials& shown, const Needs& needs, Span span) const;
  /// Whether an explicit revocation covers the token at that index, from feature level 12 on.
  bool is_revoked(const Credentials& shown, Index index) const;
  /// Whether authentication was on during the whole span.
  bool is_enforced(Span span) const;
  /// Whether there is a moment at which the password was that user's, or (`is_right` false) was not.
  bool had_password(const std::string& name, const std::string& password, bool is_right, Span span) const;

 private:
  using Claim = std::tuple<std::string, LeaseId, std::uint64_t>;  // lock, lease, attempt

  static std::set<Claim> waiters_of(const state::Machine& machine);
  void check_decision(const state::Command& command, const state::Applied& applied, Index index);
  void take_effect(const state::Command& command, const state::ReplyBody& reply, Rights& rights);
  void follow_revocations(const state::Operation& operation, Index index, Rights& rights);
  void check_claims(const Rights& rights, const state::Machine& machine);
  template <typename Condition>
  bool ever(Span span, const Condition& holds) const;

  Verdict& verdict_;
  std::map<Index, Rights> history_{{Index(), Rights()}};  // from each index on
  std::map<std::string, UserId> token_users_;             // by hash, also of the tokens that have ended
  std::map<std::string, Index> revoked_at_;               // by hash
  std::map<Claim, UserId> claimants_;
  std::set<Claim> waited_;  // before the command that is being applied
};

}  // namespace holdfast::sim
