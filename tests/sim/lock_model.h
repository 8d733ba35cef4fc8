#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "lock/claim.h"

namespace holdfast::sim {

/// The holders and waiters of all locks, and the rules that decide who may be granted a lock. The model
/// shares no decision logic with lock/. LockChecker updates it.
struct LockModel {
  /// The two clocks that a minimum hold time is measured with.
  struct Time {
    ClusterTime cluster{0};
    WallTime wall{0};  ///< zero: not known
  };

  struct Claim {
    LeaseId lease;
    lock::Mode mode = lock::Mode::kExclusive;
    std::string owner;
    lock::Terms terms;
    std::set<std::string> locks;
    Time since = {};  ///< the start of terms.at_least
    std::string successor = {};
    bool is_unlocked = false;
    ClusterTime free_at{0};   ///< the end of the lock delay
    ClusterTime evict_at{0};  ///< the end of terms.at_most

    milliseconds minimum_hold_left(Time now) const;
    /// Keeps only the rest of the minimum hold time, counted from `now`.
    void restart_minimum_hold(Time now);
    bool is_inside(LeaseId outer) const;
  };

  struct Lock {
    std::map<Token, Claim> holders;
    std::map<Token, Claim> reserved;  ///< former holders, during their lock delay or minimum hold time
    std::deque<Claim> queue;

    bool has_room_for(const Claim& claim) const;
    /// No other waiter is ahead of the claim, which need not be in the queue.
    bool is_first(const Claim& claim) const { return queue.empty() || queue.front().lease == claim.lease; }
    /// Returns: the lease's holder or waiter; null if it has none.
    const Claim* claim_of(LeaseId lease) const;
  };

  /// Returns: an empty lock if the name is unknown.
  const Lock& at(const std::string& name) const;

  /// The first waiter of the lock is a multi-lock claim that waits, directly or through other waiters, for a
  /// lease that encloses `claim`.
  bool may_overtake(const Claim& claim, const std::string& name) const;
  /// The first waiter of the lock is a multi-lock claim that conflicts with a hold that encloses `claim`.
  /// Both would wait forever if `claim` stayed behind it.
  bool must_overtake(const Claim& claim, const std::string& name) const;
  /// At each of its locks, the claim is compatible with the holders, and is first or must overtake.
  bool must_be_granted(const Claim& claim) const;
  /// Returns: the token under which `outer` holds all locks of a nested reader; zero if the claim may not use
  /// that hold.
  Token token_for_nested_reader(const Claim& reader, LeaseId outer) const;

  std::map<std::string, Lock> locks;
};

}  // namespace holdfast::sim
