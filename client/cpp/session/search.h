#pragma once

#include <cstdint>

#include "base/random.h"
#include "base/result.h"
#include "base/time.h"

namespace holdfast::session {

/// What a failed attempt means for the connection to its member.
enum class MemberAction {
  kStay,     ///< the member is not at fault
  kSuspect,  ///< keep the connection, and search for a better member
  kLeave,
};

/// For a temporary or ambiguous error in a member's response. Silence always means kLeave.
MemberAction action_after(Errc code);

/// Whether a member that returns this error to a probe is better than a suspect member.
bool proves_member(Errc code);

/// The schedule of the search for a better member.
///
/// Without a leader, all members fail alike, and the handshakes of clients that move would delay the
/// election. A client therefore stays with a suspect member until a probe succeeds on another connection. A
/// *probe* is a renewal without leases. Each *round* opens one connection, and repeats its probe there.
///
///     round 1 --250 ms--> round 2 --2 s--> round 3 --4 s--> ... --8 s--> ...
///
/// A move does not reset the schedule, so that wrong verdicts cannot cause a storm of connections.
/// Ref: docs/internals/client-protocol.md, "Finding a healthy member"
class Search {
 public:
  using Round = std::uint64_t;

  /// The member's timeout for a probe, and the least time between the probes on one connection. A member
  /// holds a probe until it has a leader, so the client notices the end of an election immediately.
  static constexpr milliseconds kProbeInterval{500};

  explicit Search(Random random) : random_(random) {}

  /// A request has failed on a suspect member.
  void failed() { has_failure_ = true; }
  /// A request that needs a leader has succeeded, and no member is suspect.
  void reset();
  bool has_started() const { return rounds_ > 0; }
  /// Whether the search has outlasted its two quick rounds, as it does while no member has a leader.
  bool is_prolonged() const { return rounds_ > 2; }

  /// When to start a round if a member is suspect. kNever if no request has failed since the last round.
  Instant due() const { return has_failure_ ? next_round_at_ : kNever; }
  Round start_round(Instant now, Duration round_trip);
  /// Until then, a request that has failed waits for the result of the newest round.
  Instant probing_until() const { return probing_until_; }
  /// Whether the connection of that round stays open for another probe.
  bool repeats_probe(Round round, Instant now) const;

 private:
  Random random_;
  Round last_round_ = 0;
  int rounds_ = 0;  ///< since the last reset
  bool has_failure_ = false;
  Instant next_round_at_ = Instant::min();
  Instant probing_until_ = Instant::min();
};

}  // namespace holdfast::session
