#include "tests/sim/lock_model.h"

#include <algorithm>
#include <vector>

namespace holdfast::sim {

namespace {

/// The leases whose claims must end before the waiter can be granted.
std::vector<LeaseId> blockers_of(const LockModel& model, const LockModel::Claim& waiter) {
  std::vector<LeaseId> leases;
  for (const std::string& name : waiter.locks) {
    const LockModel::Lock& lock = model.at(name);
    if (lock.is_first(waiter) && lock.has_room_for(waiter)) continue;
    for (const auto& [token, holder] : lock.holders) leases.push_back(holder.lease);
    for (const LockModel::Claim& ahead : lock.queue) {
      if (ahead.lease == waiter.lease) break;
      leases.push_back(ahead.lease);
    }
  }
  return leases;
}

/// Returns: the first waiter if it is a multi-lock claim, otherwise null.
const LockModel::Claim* multi_lock_claim_in_front(const LockModel::Lock& lock) {
  return !lock.queue.empty() && lock.queue.front().locks.size() > 1 ? &lock.queue.front() : nullptr;
}

}  // namespace

milliseconds LockModel::Claim::minimum_hold_left(Time now) const {
  milliseconds left = terms.at_least - (now.cluster - since.cluster);
  if (since.wall != WallTime(0)) left = std::min(left, terms.at_least - (now.wall - since.wall));
  return std::max(left, milliseconds(0));
}

void LockModel::Claim::restart_minimum_hold(Time now) {
  terms.at_least = minimum_hold_left(now);
  since = now;
}

bool LockModel::Claim::is_inside(LeaseId outer) const {
  return std::find(terms.inside.begin(), terms.inside.end(), outer) != terms.inside.end();
}

bool LockModel::Lock::has_room_for(const Claim& claim) const {
  const std::size_t taken = holders.size() + reserved.size();
  const auto fits_beside = [&](const auto& row) {
    const Claim& other = row.second;
    if (other.mode != claim.mode) return false;
    return claim.mode == lock::Mode::kShared || taken < std::min(claim.terms.permits, other.terms.permits);
  };
  return std::all_of(holders.begin(), holders.end(), fits_beside) &&
         std::all_of(reserved.begin(), reserved.end(), fits_beside);
}

const LockModel::Claim* LockModel::Lock::claim_of(LeaseId lease) const {
  for (const auto& [token, holder] : holders) {
    if (holder.lease == lease) return &holder;
  }
  for (const Claim& waiter : queue) {
    if (waiter.lease == lease) return &waiter;
  }
  return nullptr;
}

const LockModel::Lock& LockModel::at(const std::string& name) const {
  static const Lock unused;
  const auto found = locks.find(name);
  return found == locks.end() ? unused : found->second;
}

/// A lease waits for the blockers of its own waiters, and for those of the waiters that are nested in it.
bool LockModel::may_overtake(const Claim& claim, const std::string& name) const {
  const Claim* const first = multi_lock_claim_in_front(at(name));
  if (first == nullptr) return false;
  std::vector<LeaseId> pending = blockers_of(*this, *first);
  std::set<LeaseId> visited;
  while (!pending.empty()) {
    const LeaseId lease = pending.back();
    pending.pop_back();
    if (claim.is_inside(lease)) return true;
    if (!visited.insert(lease).second) continue;
    for (const auto& [other, lock] : locks) {
      for (const Claim& waiter : lock.queue) {
        if (waiter.lease != lease && !waiter.is_inside(lease)) continue;
        for (const LeaseId blocker : blockers_of(*this, waiter)) pending.push_back(blocker);
      }
    }
  }
  return false;
}

bool LockModel::must_overtake(const Claim& claim, const std::string& name) const {
  const Claim* const first = multi_lock_claim_in_front(at(name));
  if (first == nullptr) return false;
  for (const std::string& other : first->locks) {
    for (const auto& [token, holder] : at(other).holders) {
      const bool conflicts = holder.mode == lock::Mode::kExclusive || first->mode == lock::Mode::kExclusive;
      if (conflicts && claim.is_inside(holder.lease)) return true;
    }
  }
  return false;
}

bool LockModel::must_be_granted(const Claim& claim) const {
  return std::all_of(claim.locks.begin(), claim.locks.end(), [&](const std::string& name) {
    return at(name).has_room_for(claim) && (at(name).is_first(claim) || must_overtake(claim, name));
  });
}

Token LockModel::token_for_nested_reader(const Claim& reader, LeaseId outer) const {
  const bool is_plain = reader.terms.once.empty() && reader.terms.at_least == milliseconds(0) &&
                        reader.terms.at_most == milliseconds(0);
  if (reader.mode != lock::Mode::kShared || !is_plain || !reader.is_inside(outer)) return {};
  for (const auto& [token, holder] : at(*reader.locks.begin()).holders) {
    if (holder.lease != outer || holder.is_unlocked) continue;
    if (holder.mode != lock::Mode::kShared && holder.mode != lock::Mode::kExclusive) continue;
    if (std::includes(holder.locks.begin(), holder.locks.end(), reader.locks.begin(), reader.locks.end()))
      return token;
  }
  return {};
}

}  // namespace holdfast::sim
