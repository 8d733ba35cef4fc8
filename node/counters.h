#pragma once

#include <deque>

#include "base/counters.h"
#include "base/ids.h"
#include "base/time.h"

namespace holdfast::node {

/// What a node counts of itself. Thread: the loop's adds.
struct Counters {
  Counter leader_changes;  ///< another leader than the one known before
  Counter slow_applies;    ///< times that applying kept the loop for longer than 100 ms

  // What was applied here, no matter which member proposed it.
  Counter puts, deletes;  ///< keys that were written, and removed
  Counter service_changes;
  Counter leases_granted, leases_ended;
  // Of leases that this member led for.
  Counter leases_expired;  ///< their time was over
  Counter leases_renewed;
  Counter instances_expired;
  Counter locks_lost;  ///< not by a revocation, which is a request
  Counter locks_granted;
  LongDurations lock_waits;  ///< from joining the queue to the grant
  LongDurations lock_holds;  ///< from the grant to its end
};

/// When the entries that are yet to be applied became durable here, and were committed: one moment for each
/// group that did so together. So a slow write can say where its time went.
class LogTimes {
 public:
  /// Of one entry; kNever: not yet.
  struct Times {
    Instant durable = kNever;
    Instant committed = kNever;
  };

  /// All up to `last`.
  void durable(Index last, Instant now) { durable_.push_back({last, now}); }
  void committed(Index last, Instant now) { committed_.push_back({last, now}); }
  /// `index` is applied next: what only concerns those before it is forgotten.
  void applying(Index index) {
    forget_before(index, durable_);
    forget_before(index, committed_);
  }
  /// Of the entry that was named last.
  Times applying() const { return {first(durable_), first(committed_)}; }

 private:
  struct Group {
    Index last;
    Instant at;
  };
  static void forget_before(Index index, std::deque<Group>& groups) {
    while (!groups.empty() && groups.front().last < index) groups.pop_front();
  }
  static Instant first(const std::deque<Group>& groups) {
    return groups.empty() ? kNever : groups.front().at;
  }

  std::deque<Group> durable_;
  std::deque<Group> committed_;
};

}  // namespace holdfast::node
