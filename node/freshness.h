#pragma once

#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace holdfast::node {

/// Whether a member's state is current. Watches, blocking reads and the health checks all use this signal.
struct Freshness {
  /// The time since the member sent the newest ReadIndex request whose index it has applied. The state
  /// contains every write that was acknowledged before then. Until the first catch-up, the time since the
  /// start.
  Duration age{0};
  bool has_caught_up = false;  ///< at least once since the start
  /// The age has grown too large although a leader was in contact, so other members are probably current.
  bool is_behind = false;
  /// For how long the member has known no leader. A silent leader counts once an election is due.
  std::optional<Duration> leaderless;
};

/// Records a member's contact with its leader, and derives the member's freshness.
class LeaderContact {
 public:
  LeaderContact(MemberId self, Duration election_timeout);

  void start(Instant now) { started_ = changed_ = heard_ = now; }
  /// `leader` is none if no leader is known.
  void leader_changed(MemberId leader, Instant now);
  /// A message of the leader has arrived, or this member is running as the leader.
  void heard(Instant now);
  /// The leader has committed nothing in its term yet, so no member can confirm that it is current.
  void leader_is_starting(Instant now) { resumed_ = now; }
  /// The state contains every write that was acknowledged before `asked_at`.
  void caught_up(Instant asked_at);

  MemberId leader() const { return leader_; }
  Duration silence(Instant now) const { return leader_ == self_ ? Duration(0) : now - heard_; }
  /// How often a member without reads sends a ReadIndex request.
  Duration probe_interval() const { return max_age_ / 8; }
  Freshness freshness(Instant now) const;

 private:
  bool is_behind() const;
  void resume(Instant now);

  const MemberId self_;
  const Duration election_timeout_;
  const Duration max_age_;

  MemberId leader_;
  Instant started_;
  Instant changed_;  // when leader_ changed
  Instant heard_;
  std::optional<Instant> current_at_;
  std::optional<Instant> resumed_;  // the end of the first interruption of the contact since current_at_
};

}  // namespace holdfast::node
