#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/logging.h"
#include "node/condition.h"
#include "node/counters.h"
#include "node/driver.h"
#include "state/machine.h"

namespace holdfast::node {

/// Logs and counts the changes of a member's status. A status that lasts is logged once.
class StatusReporter {
 public:
  StatusReporter(const Driver& driver, Counters& counters, LogSink& logging, std::function<Facts()> facts)
      : driver_(driver), counters_(counters), logging_(logging), facts_(std::move(facts)) {}

  void role_changed(const raft::RoleChanged& change);
  void membership_changed(const raft::Membership& membership);
  void report_feature_level(std::uint16_t level, std::uint16_t announced);
  /// Logs why the member cannot take part in the cluster yet, and when such a reason ends.
  void report_waiting();
  /// Logs when the member has had no leader for longer than an election takes, and when that ends.
  void report_quorum(std::optional<Duration> leaderless, Duration election_timeout);
  void count(const state::Events& events);

 private:
  const Driver& driver_;
  Counters& counters_;
  LogSink& logging_;
  const std::function<Facts()> facts_;

  // As last reported.
  MemberId leader_;  // kept while no leader is known
  std::uint16_t feature_level_ = 0;
  std::string members_, awaited_founders_;
  bool in_doubt_ = false, rolled_back_ = false, is_quorum_lost_ = false;
};

}  // namespace holdfast::node
