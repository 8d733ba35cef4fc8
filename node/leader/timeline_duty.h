#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/logging.h"
#include "base/time.h"
#include "node/counters.h"
#include "node/leader/cluster_observer.h"
#include "raft/types.h"
#include "state/machine.h"

namespace holdfast::node {

/// The leader's part in the timeline: it records itself and the membership, and it counts and logs losses.
/// Followers do not report losses, so a sum over all members counts each loss once, also after a restart.
class TimelineDuty {
 public:
  TimelineDuty(std::string name, const state::Machine& machine, Counters& counters, LogSink& logging)
      : name_(std::move(name)), machine_(machine), counters_(counters), logging_(logging) {}

  void start_leading(ElectionReason election = {});
  void members_checked(SilentMembers silent);
  void membership_changed() { is_record_due_ = true; }
  /// The next record names this user. Empty for a change that the members have decided.
  void membership_requested(std::string user) { user_ = std::move(user); }

  /// Reports the losses since the last call.
  /// Returns: a command to propose, if one is due. `quota_bytes`: the memory quota; zero: none.
  std::optional<state::RecordCluster> run(Instant now, const raft::Membership& membership,
                                          std::uint64_t quota_bytes);
  /// When run() has a log line to write.
  Instant due() const;

 private:
  /// The losses that are not logged yet, with the last of them as an example.
  struct Unlogged {
    std::uint64_t count = 0;
    timeline::Event last = {};
    Instant not_before = Instant::min();
  };

  void count_losses();
  /// Returns: the number to log now, or zero.
  static std::uint64_t take_due(Unlogged& losses, Instant now);

  const std::string name_;
  const state::Machine& machine_;
  Counters& counters_;
  LogSink& logging_;

  bool is_new_leader_ = false;
  bool is_record_due_ = false;
  ElectionReason election_;
  SilentMembers silent_;
  std::string user_;
  std::uint64_t counted_ = 0;  // the number of the last event that was examined
  Unlogged instances_, locks_;
};

}  // namespace holdfast::node
