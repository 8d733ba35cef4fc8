#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/end_reason.h"
#include "base/ids.h"
#include "base/time.h"
#include "lock/claim.h"

/// What is asked of the lock table, and what comes of it.
namespace holdfast::lock {

/// "Is this lease live now?": asked again for every single grant.
using IsLive = std::function<bool(LeaseId)>;

/// What every transition needs to know of the command it is part of.
struct ApplyContext {
  Revision revision;
  ClusterTime now{0};
  const IsLive& is_live;
  UserId user = {};          ///< who asks
  bool keeps_past = false;   ///< and how long holders waited; an older version has no place for either
  WallTime wall{0};          ///< zero: not known, or not kept
  bool has_nesting = false;  ///< the rules of state::level::kLockNesting apply
  const EndReason* reason = nullptr;  ///< of the holds that end; null: none was given
};

/// Identity of a claim is (lock, lease): a client that asks again, after a failover say, meets its own claim.
struct Acquire {
  std::string lock;
  LeaseId lease;
  Mode mode = Mode::kExclusive;
  std::string owner;                 ///< a label for people
  bool queue = false;                ///< false: try, and be told at once
  std::optional<milliseconds> wait;  ///< in the queue, of cluster time; none: as long as it takes
  /// The client's number for this wish. A cancel names it, so that a late cancel of an older wish does not
  /// undo a newer one; an acquire with a newer number takes over the claim of the same (lock, lease).
  std::uint64_t attempt = 0;
  /// Further locks, in the same mode: all are granted together, under one token.
  std::vector<std::string> also = {};
  Terms terms = {};
  std::uint64_t sequence = 0;  ///< see lease::Order. The lock table ignores it.
};

/// What came of an acquire: granted if the token is not zero, else waiting at `position` (the first waiter
/// has 1).
struct Acquired {
  Token token;
  std::size_t position = 0;
  LeaseId outer_lease = {};  ///< not zero: a nested reader got no claim, and uses this lease's token
  friend bool operator==(const Acquired&, const Acquired&) = default;
};

/// Turns an exclusive hold into a shared hold with a new token.
struct Downgrade {
  std::string lock;
  LeaseId lease;
  Token token;  ///< of the exclusive hold
};

/// Records the run of a holder with Terms::defers_run.
struct StartRun {
  std::string lock;
  Token token;
};

/// An operator takes a lock from its holders.
struct Unlock {
  std::string lock;
  Token token;           ///< zero: all of them
  bool at_once = false;  ///< else they hold it until their leases have ended
  Eviction eviction = {};
};

/// A waiter whose time is over, for the leader to propose its removal. Without a lease: a delay or a hold
/// time, and the ticket is the token of the holder or former holder.
struct OverdueWaiter {
  std::string lock;
  LeaseId lease;
  Ticket ticket = 0;
  friend bool operator==(const OverdueWaiter&, const OverdueWaiter&) = default;
};

/// In the members' digests: DO NOT CHANGE THE NUMBERS.
enum class ChangeType : std::uint8_t {
  kGranted,
  kReleased,  ///< by whatever: also when the holder's lease has ended
  kQueued,
  kCancelled,
  kWaitTimedOut,
  kLeaseEnded,  ///< of a waiter
  kAlreadyRun,  ///< a waiter left because another has made its run
  kProclaimed,
  kAskedToResign,
  kUnlocked,
  kDelayEnded,
};

/// One change of one claim at one lock.
struct Change {
  ChangeType type = ChangeType::kGranted;
  std::string lock;
  LeaseId lease;
  std::uint64_t attempt = 0;
  Token token;  ///< of a holder
  std::string owner;
  Revision revision;
  /// How long it had waited if it is granted, cancelled or timed out; how long it had held if it is released.
  milliseconds lasted{0};
  std::string by = {};     ///< kUnlocked: the operator; kAlreadyRun: who made the run
  std::string text = {};   ///< kUnlocked: why; kAlreadyRun: the run's name
  bool ends_wait = false;  ///< the attempt was in the queue, and is granted or has failed
  /// kReleased: the lease has ended or the holder has lost contact, and no operator has unlocked the lock.
  bool is_lost = false;
  bool has_failed = false;  ///< kReleased: the holder has reported a failure
  bool is_election = false;
  bool is_overdue = false;  ///< kUnlocked: the maximum hold time has ended
  bool is_paused = false;   ///< if `ends_wait`: no lock could be granted, see LockTable::pause()
  UserId user = {};         ///< if `ends_wait`: Waiter::user
  friend bool operator==(const Change&, const Change&) = default;
};

}  // namespace holdfast::lock
