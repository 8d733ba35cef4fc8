#pragma once

#include <set>
#include <string>
#include <utility>

#include "base/ids.h"
#include "lock/claim.h"

namespace holdfast::lock {

/// The waiters that connect several locks, so that lock/nesting.h and lock/cycles.h need not scan queues.
struct WaitIndex {
  using ByLease = std::set<std::pair<LeaseId, ClaimKey>>;

  ByLease around;             ///< each waiter, under each lease in its Terms::around
  ByLease inside;             ///< each waiter, under each lease in its Terms::inside
  std::set<ClaimKey> nested;  ///< the waiters whose Terms::inside is not empty
  std::set<ClaimKey> joint;   ///< the waiters of multi-lock claims

  void add(const std::string& lock, const Waiter& waiter) {
    for (const LeaseId lease : waiter.terms.around) around.insert({lease, {lock, waiter.ticket}});
    for (const LeaseId lease : waiter.terms.inside) inside.insert({lease, {lock, waiter.ticket}});
    if (!waiter.terms.inside.empty()) nested.emplace(lock, waiter.ticket);
    if (waiter.is_joint) joint.emplace(lock, waiter.ticket);
  }

  void remove(const std::string& lock, const Waiter& waiter) {
    for (const LeaseId lease : waiter.terms.around) around.erase({lease, {lock, waiter.ticket}});
    for (const LeaseId lease : waiter.terms.inside) inside.erase({lease, {lock, waiter.ticket}});
    if (!waiter.terms.inside.empty()) nested.erase({lock, waiter.ticket});
    if (waiter.is_joint) joint.erase({lock, waiter.ticket});
  }
};

}  // namespace holdfast::lock
