#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "base/logging.h"
#include "base/time.h"
#include "node/options.h"
#include "raft/messages.h"
#include "state/machine.h"

namespace holdfast::node {

/// The Unix time that a member uses: its own clock while most voters agree with it, and otherwise the last
/// agreed time, advanced by the monotonic clock. Ref: docs/internals/design.md#time
class WallClock {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);

  using Members = std::function<const raft::Membership&()>;
  using Send = std::function<void(MemberId, raft::ClockReading)>;

  /// `options`, `machine` and `logging` must outlive this object.
  WallClock(const Options& options, const state::Machine& machine, LogSink& logging, Members members,
            Send send);

  /// Zero if the member has no wall clock.
  WallTime at(Instant now) const;
  /// How far this member's clock is ahead of the median of the voters' clocks, or of the time that it uses.
  milliseconds skew() const { return skew_; }
  /// Returns: the time that the replicated wall time must be set back to, at most once per comparison.
  std::optional<WallTime> take_correction(Instant now);

  void peer_connected(MemberId member, Instant now);
  void peer_lost(MemberId member) {
    peers_.erase(member);
    newly_connected_.erase(member);
  }
  void receive(MemberId from, const raft::ClockReading& reading, Instant now);
  /// Asks the other members for their time, if that is due.
  void run(Instant now);
  Instant due() const { return options_.wall_clock ? next_round_ : kNever; }

 private:
  /// A wall clock minus this member's monotonic clock. It is constant unless the wall clock is set.
  using Offset = milliseconds;
  struct Sample {
    Offset offset{0};
    Instant taken;
  };

  void ask(MemberId member, Instant now);
  void compare(Instant now);
  void set_skew(milliseconds skew);

  const Options& options_;
  const state::Machine& machine_;
  LogSink& logging_;
  const Members members_;
  const Send send_;

  std::map<MemberId, std::optional<Sample>> peers_;  // the connected members that compare clocks
  std::set<MemberId> newly_connected_;               // those that have sent no request since they connected
  std::optional<Offset> trusted_;                    // none: the own clock is used as it is
  bool was_agreed_ = false;                          // trusted_ comes from a majority
  bool may_correct_ = false;                         // the last comparison had a majority
  milliseconds skew_{0};
  Instant next_round_;
};

}  // namespace holdfast::node
