#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "state/machine.h"
#include "tests/sim/lock_model.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Keeps a LockModel up to date from the committed commands and their events alone, and checks every grant
/// and every response to an acquire against the model.
class LockChecker {
 public:
  explicit LockChecker(Verdict& verdict) : verdict_(verdict) {}

  /// With the state of a backup. `last_token`: none up to it may come again.
  void begin_with(const state::Machine& machine, Token last_token);
  /// `machine`: after the command.
  /// `is_newest`: the command has a higher sequence number than its lease had.
  void check(const state::Command& command, const state::Applied& applied, const state::Machine& machine,
             bool is_newest);
  /// An operator took the lock from that holder without waiting for its lease.
  bool was_freed(Token token) const { return freed_.contains(token); }

 private:
  using Claim = LockModel::Claim;
  using Lock = LockModel::Lock;
  struct Run {
    ClusterTime granted;
    milliseconds keep;  ///< zero: 30 days
  };

  bool has_run(const std::string& name, const std::string& once) const;
  /// Returns: whether the command ends the pause after a restore.
  bool follow_pause(const state::Command& command);

  // The response, against the model before the command.
  void check_response(const state::Command& command, const state::Applied& applied);
  void check_nested_reader(const lock::Acquired& acquired, bool has_events);
  void check_permits(const std::string& name, bool is_rejected);

  // The events.
  void follow(const lock::Change& change, const state::Command& command, const state::Machine& machine);
  void granted(const lock::Change& change, Claim claim, const state::Machine& machine);
  void check_room(const std::string& name, const Claim& claim);
  void check_turn(const Claim& claim);
  void record_run(const std::string& name, const lock::Terms& terms);
  void start_run(const lock::StartRun& start);
  void unlocked(const lock::Change& change, const state::Command& command);
  void released(const lock::Change& change, const state::Command& command);
  void reservation_ended(const lock::Change& change, const state::Command& command);

  // The model after the command.
  void check_effect(const state::Command& command);
  void check_forced(const state::RevokeLeases& revoke);
  void forget_runs(const state::ForgetRuns& forget);
  void check_downgraded(const lock::Downgrade& downgrade);
  void check_whole(const std::string& name, const Lock& lock);
  void check_holders(const std::string& name, const Lock& lock, const state::Machine& machine);
  void check_served(const std::string& name, const Lock& lock, const state::Machine& machine);

  Verdict& verdict_;
  LockModel model_;
  std::map<std::pair<std::string, std::string>, Run> runs_;  // by lock and name
  std::set<Token> freed_;
  Token last_token_;
  std::optional<ClusterTime> paused_until_;
  // Of the command that is being checked.
  LockModel::Time now_;
  bool has_nesting_ = false;  // the feature level is at least level::kLockNesting
  LeaseId replacing_;         ///< the lease whose older claims the command cancels
  Claim requested_;           // no lease: the command is not an acquire
  LeaseId last_granted_;
  std::string successor_;
  std::map<std::string, Claim> downgrading_;  // by lock: released as a writer, not yet granted as a reader
};

}  // namespace holdfast::sim
