#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "state/machine.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Who holds and who waits, by the committed commands and their events alone; every grant is held against it.
class LockChecker {
 public:
  explicit LockChecker(Verdict& verdict) : verdict_(verdict) {}

  /// With the state of a backup. `last_token`: none up to it may come again.
  void begin_with(const state::Machine& machine, Token last_token);
  /// `machine`: after the command.
  void check(const state::Command& command, const state::Applied& applied, const state::Machine& machine);
  /// An operator took the lock from that holder without waiting for its lease.
  bool was_freed(Token token) const { return freed_.contains(token); }

 private:
  struct Claim {
    LeaseId lease;
    Token token;
    lock::Mode mode = lock::Mode::kExclusive;
    std::string owner;
    lock::Terms terms;
    std::set<std::string> locks;
    std::string successor = {};
    bool is_unlocked = false;
    ClusterTime free_at{0};
  };
  struct Lock {
    std::map<Token, Claim> holders;
    std::map<Token, Claim> lost;
    std::deque<Claim> queue;

    bool has_room_for(const Claim& claim) const;
  };

  void follow(const lock::Change& change, const state::Command& command, const state::Machine& machine);
  void granted(const lock::Change& change, Claim claim, const state::Machine& machine);
  void released(const lock::Change& change, const state::Command& command, ClusterTime now);
  void check_whole(const std::string& name, const Lock& lock);
  void check_served(const std::string& name, const Lock& lock, const state::Machine& machine);

  Verdict& verdict_;
  std::map<std::string, Lock> locks_;
  std::set<std::pair<std::string, std::string>> runs_;
  std::set<Token> freed_;
  Token last_token_;
  // Of the command that is being checked.
  LeaseId last_granted_;
  std::string successor_;
};

}  // namespace holdfast::sim
