#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "lock/lock_table.h"

/// The two rules for a request that is nested inside other holds (Terms::inside).
///
/// Overtaking: a multi-lock claim reserves free locks while it waits. If the claim waits for a lease that
/// encloses a nested request, neither can proceed, so the nested request may skip the queue. Overtaking
/// changes only the order of grants: the request must still be compatible with the holders.
///
/// Nested readers: a shared request for a lock that an enclosing lease holds uses that lease's hold.
namespace holdfast::lock {

/// Bounds the time of one search. Like the order of the search, it decides what a log entry does.
constexpr std::size_t kMaxSearchedWaiters = 2000;

/// What a waiter waits for, directly or through other waiters. At each of its locks, a waiter waits for the
/// multi-lock claims ahead of it, and for all holders unless it is first and compatible with them. A holder
/// waits for the requests that are nested inside its lease.
struct Blockers {
  std::set<LeaseId> leases;             ///< of holders
  std::set<std::string> nested_queues;  ///< the locks at which requests inside those leases wait

  bool includes_any(const std::vector<LeaseId>& outer) const;
};

/// Requires: the waiter exists.
Blockers find_blockers(const LockTable& locks, const std::string& lock, Ticket ticket);

/// Whether a request inside the `outer` leases may skip the queue of `lock`.
/// Requires: the lock has a waiter.
bool may_overtake(const LockTable& locks, const std::string& lock, const std::vector<LeaseId>& outer);

/// The waiters of `lock` that may skip its queue. Requires: the lock has a waiter.
std::set<Ticket> find_overtakers(const LockTable& locks, const std::string& lock);

/// Returns: the hold that a nested reader uses, or null if the request needs a claim of its own.
const Holder* find_outer_hold(const LockTable& locks, const Acquire& acquire);

}  // namespace holdfast::lock
