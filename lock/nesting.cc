#include "lock/nesting.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::lock {

namespace {

/// A breadth-first search, so that the nearest blockers are found even if the search reaches its limit.
class BlockerSearch {
 public:
  explicit BlockerSearch(const LockTable& locks) : locks_(locks) {}

  Blockers run(const ClaimKey& start) && {
    visit(start);
    for (std::size_t next = 0; next < pending_.size(); ++next) {
      const Ticket ticket = pending_[next].second;
      for (const std::string& name : locks_.locks_of(pending_[next].first, {false, ticket})) {
        add_holders(name, ticket);
        add_claims_ahead(name, ticket);
      }
    }
    return std::move(found_);
  }

 private:
  bool is_full() const { return pending_.size() >= kMaxSearchedWaiters; }

  void visit(const ClaimKey& waiter) {
    if (visited_.insert(waiter.second).second) pending_.push_back(waiter);
  }

  void add_holders(const std::string& name, Ticket ticket) {
    const Lock& lock = *locks_.find(name);
    const Waiter& waiter = *lock.queue.find(ticket);
    if (lock.queue.front() == ticket && lock.admits(waiter.mode, waiter.terms.permits)) return;
    if (!holders_added_.insert(&lock).second) return;
    for (const auto& [token, holder] : lock.holders) {
      if (found_.leases.insert(holder.lease).second) add_nested_waiters(holder.lease);
    }
  }

  void add_nested_waiters(LeaseId lease) {
    const WaitIndex::ByLease& inside = locks_.waits().inside;
    for (auto next = inside.lower_bound({lease, {}});
         next != inside.end() && next->first == lease && !is_full(); ++next) {
      found_.nested_queues.insert(next->second.first);
      visit(next->second);
    }
  }

  void add_claims_ahead(const std::string& name, Ticket ticket) {
    Ticket& searched = searched_below_[name];
    const std::set<ClaimKey>& joint = locks_.waits().joint;
    for (auto next = joint.lower_bound({name, searched});
         next != joint.end() && next->first == name && next->second < ticket && !is_full(); ++next) {
      visit(*next);
    }
    searched = std::max(searched, ticket);
  }

  const LockTable& locks_;
  Blockers found_;
  std::vector<ClaimKey> pending_;
  std::set<Ticket> visited_;
  std::set<const Lock*> holders_added_;
  std::map<std::string, Ticket> searched_below_;
};

/// Only a multi-lock claim can be first in a queue and leave the lock unused.
Blockers blockers_of_reservation(const LockTable& locks, const std::string& lock) {
  const Waiter& first = locks.find(lock)->queue.waiters().begin()->second;
  return first.is_joint ? find_blockers(locks, lock, first.ticket) : Blockers();
}

const Holder* hold_of(const LockTable& locks, const std::string& lock, LeaseId lease) {
  const LockTable::Claim* const claim = locks.claim_of(lock, lease);
  return claim != nullptr && claim->holds ? locks.find_holder(lock, Token(claim->number)) : nullptr;
}

}  // namespace

bool Blockers::includes_any(const std::vector<LeaseId>& outer) const {
  return std::ranges::any_of(outer, [this](LeaseId lease) { return leases.contains(lease); });
}

Blockers find_blockers(const LockTable& locks, const std::string& lock, Ticket ticket) {
  return BlockerSearch(locks).run({lock, ticket});
}

bool may_overtake(const LockTable& locks, const std::string& lock, const std::vector<LeaseId>& outer) {
  if (outer.empty()) return false;
  return blockers_of_reservation(locks, lock).includes_any(outer) ||
         HOLDFAST_SEEDED_BUG(unrelated_waiter_overtakes);
}

std::set<Ticket> find_overtakers(const LockTable& locks, const std::string& lock) {
  const WaitIndex& waits = locks.waits();
  const auto nested = waits.nested.lower_bound({lock, 0});
  if (nested == waits.nested.end() || nested->first != lock) return {};
  std::set<Ticket> found;
  for (const LeaseId lease : blockers_of_reservation(locks, lock).leases) {
    for (auto next = waits.inside.lower_bound({lease, {lock, 0}});
         next != waits.inside.end() && next->first == lease && next->second.first == lock; ++next) {
      if (found.size() == kMaxSearchedWaiters) return found;
      found.insert(next->second.second);
    }
  }
  return found;
}

const Holder* find_outer_hold(const LockTable& locks, const Acquire& acquire) {
  // A run name and the hold times are stored with a claim.
  if (acquire.mode != Mode::kShared || !acquire.terms.once.empty() ||
      acquire.terms.at_least > milliseconds(0) || acquire.terms.at_most > milliseconds(0))
    return nullptr;
  for (const LeaseId lease : acquire.terms.inside) {
    const Holder* const outer = hold_of(locks, acquire.lock, lease);
    if (outer == nullptr || !outer->eviction.by.empty()) continue;
    if (outer->mode != Mode::kShared && outer->mode != Mode::kExclusive) continue;
    const auto is_held = [&](const std::string& lock) {
      return locks.find_holder(lock, outer->token) != nullptr;
    };
    if (std::ranges::all_of(acquire.also, is_held)) return outer;
  }
  return nullptr;
}

}  // namespace holdfast::lock
