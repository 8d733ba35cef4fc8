#include <algorithm>
#include <utility>

#include "lock/claim_memory.h"
#include "lock/lock_table.h"

/// What is read from the table, the indexes that follow from its rows, and their way to the checkpoint.
namespace holdfast::lock {

namespace {

ClusterTime deadline_of(const Holder& former) {
  return std::max(former.free_at, later(former.since, former.terms.at_least));
}

std::optional<WallTime> wall_deadline_of(const Holder& former) {
  if (former.terms.at_least <= milliseconds(0) || former.since_wall <= WallTime(0)) return std::nullopt;
  return later(former.since_wall, former.terms.at_least);
}

}  // namespace

const Lock* LockTable::find(std::string_view lock) const {
  const auto found = locks_.find(lock);
  return found == locks_.end() ? nullptr : &found->second;
}

const Holder* LockTable::find_holder(std::string_view name, Token token) const {
  const Lock* const lock = find(name);
  if (lock == nullptr) return nullptr;
  const auto holder = lock->holders.find(token);
  return holder == lock->holders.end() ? nullptr : &holder->second;
}

const LockTable::Claims* LockTable::attached_to(LeaseId lease) const {
  const auto found = by_lease_.find(lease);
  return found == by_lease_.end() ? nullptr : &found->second;
}

std::size_t LockTable::memory_bytes() const { return locks_.size() * kLockMemoryBytes + meter_.total(); }

bool LockTable::is_evicted(LeaseId lease) const {
  const Claims* const claims = attached_to(lease);
  return claims != nullptr && std::any_of(claims->begin(), claims->end(), [this](const auto& one) {
           return one.second.holds && !find_holder(one.first, Token(one.second.number))->eviction.by.empty();
         });
}

std::optional<ClusterTime> LockTable::next_deadline() const {
  if (deadlines_.empty()) return paused_until_;
  return std::min(std::get<0>(*deadlines_.begin()), paused_until_.value_or(ClusterTime::max()));
}

std::optional<WallTime> LockTable::next_wall_deadline() const {
  if (wall_deadlines_.empty()) return std::nullopt;
  return std::get<0>(*wall_deadlines_.begin());
}

std::vector<OverdueWaiter> LockTable::overdue(ClusterTime now, std::size_t most, WallTime wall) const {
  std::vector<OverdueWaiter> found;
  for (const auto& [deadline, name, claim] : deadlines_) {
    if (deadline > now || found.size() >= most) break;
    const Waiter* const waiter = claim.holds ? nullptr : locks_.at(name).queue.find(claim.number);
    INVARIANT(claim.holds || waiter, "a deadline outlived its waiter");
    found.push_back(OverdueWaiter{name, waiter != nullptr ? waiter->lease : LeaseId(), claim.number});
  }
  for (const auto& [deadline, name, token] : wall_deadlines_) {
    if (deadline > wall || found.size() >= most) break;
    if (deadline_of(locks_.at(name).lost.at(token)) > now) found.push_back({name, LeaseId(), token.value()});
  }
  return found;
}

const LockTable::Claim* LockTable::claim_of(std::string_view lock, LeaseId lease) const {
  const Claims* const claims = attached_to(lease);
  if (claims == nullptr) return nullptr;
  const auto claim = claims->find(lock);
  return claim == claims->end() ? nullptr : &claim->second;
}

LockTable::Names LockTable::locks_of(std::string_view lock, Claim claim) const {
  const auto joint = joint_.find(claim);
  if (joint == joint_.end()) return {std::string(lock)};
  return {joint->second.begin(), joint->second.end()};
}

void LockTable::note_claim(const std::string& lock, LeaseId lease, Claim claim, bool is_joint) {
  by_lease_[lease].insert_or_assign(lock, claim);
  if (is_joint) joint_[claim].insert(lock);
}

void LockTable::forget_claim(const std::string& lock, LeaseId lease) {
  const auto claims = by_lease_.find(lease);
  INVARIANT(claims != by_lease_.end(), "a claim outlived the list of its lease");
  const auto claim = claims->second.find(lock);
  INVARIANT(claim != claims->second.end(), "a claim outlived its place in the list of its lease");
  if (const auto joint = joint_.find(claim->second); joint != joint_.end()) {
    joint->second.erase(lock);
    if (joint->second.empty()) joint_.erase(joint);
  }
  claims->second.erase(claim);
  if (claims->second.empty()) by_lease_.erase(claims);
}

void LockTable::load_holder(const std::string& name, Holder holder) {
  const Token token = holder.token;
  Lock& lock = locks_[name];
  meter_.add(name, lock::memory_bytes(name, holder));
  if (holder.terms.permits != 0) ++lock.permit_numbers[holder.terms.permits];
  if (!holder.lease) {
    deadlines_.emplace(deadline_of(holder), name, Claim{true, token.value()});
    if (const auto wall = wall_deadline_of(holder)) wall_deadlines_.emplace(*wall, name, token);
    lock.lost.insert_or_assign(token, std::move(holder));
    return;
  }
  note_claim(name, holder.lease, {true, token.value()}, holder.is_joint);
  groups_.add(holder);
  if (const auto end = end_of_maximum_hold(holder))
    deadlines_.emplace(*end, name, Claim{true, token.value()});
  if (lock.holders.empty()) ++held_;
  lock.holders.insert_or_assign(token, std::move(holder));
}

Holder LockTable::unload_holder(const std::string& name, Token token) {
  Lock& lock = locks_.at(name);
  auto row = lock.holders.extract(token);
  if (row.empty()) row = lock.lost.extract(token);
  INVARIANT(!row.empty(), "a token was released that holds nothing");
  Holder& holder = row.mapped();
  meter_.remove(name, lock::memory_bytes(name, holder));
  const std::uint32_t permits = holder.terms.permits;
  if (permits != 0 && --lock.permit_numbers.at(permits) == 0) lock.permit_numbers.erase(permits);
  if (holder.lease) {
    if (lock.holders.empty()) --held_;
    forget_claim(name, holder.lease);
    groups_.remove(holder);
    if (const auto end = end_of_maximum_hold(holder))
      deadlines_.erase({*end, name, Claim{true, token.value()}});
  } else {
    deadlines_.erase({deadline_of(holder), name, Claim{true, token.value()}});
    if (const auto wall = wall_deadline_of(holder)) wall_deadlines_.erase({*wall, name, token});
  }
  return std::move(holder);
}

void LockTable::load_waiter(const std::string& name, Waiter waiter) {
  note_claim(name, waiter.lease, {false, waiter.ticket}, waiter.is_joint);
  index_waiter(name, waiter);
  locks_[name].queue.insert(std::move(waiter));
  ++waiters_;
}

void LockTable::index_waiter(const std::string& lock, const Waiter& waiter) {
  meter_.add(lock, lock::memory_bytes(lock, waiter));
  if (waiter.deadline) deadlines_.emplace(*waiter.deadline, lock, Claim{false, waiter.ticket});
  waits_.add(lock, waiter);
  groups_.add(waiter);
}

void LockTable::unindex_waiter(const std::string& lock, const Waiter& waiter) {
  meter_.remove(lock, lock::memory_bytes(lock, waiter));
  if (waiter.deadline) deadlines_.erase({*waiter.deadline, lock, Claim{false, waiter.ticket}});
  waits_.remove(lock, waiter);
  groups_.remove(waiter);
}

void LockTable::freeze() {
  holder_changes_.freeze();
  waiter_changes_.freeze();
  runs_.changes().freeze();
  past_.freeze();
}

std::vector<ChangedRows<ClaimKey, Holder>::Taken> LockTable::take_holders(std::size_t most) {
  const auto find_row = [this](const std::pair<Token, std::string>& key) -> const Holder* {
    const auto& [token, name] = key;
    if (const Holder* const holder = find_holder(name, token)) return holder;
    const Lock* const lock = find(name);
    return lock != nullptr && lock->lost.contains(token) ? &lock->lost.at(token) : nullptr;
  };
  std::vector<ChangedRows<ClaimKey, Holder>::Taken> rows;
  for (auto& [key, holder] : holder_changes_.take_found(find_row, most))
    rows.emplace_back(ClaimKey(std::move(key.second), key.first.value()), std::move(holder));
  return rows;
}

std::vector<ChangedRows<ClaimKey, Waiter>::Taken> LockTable::take_waiters(std::size_t most) {
  const auto find_row = [this](const ClaimKey& key) -> const Waiter* {
    const Lock* const lock = find(key.first);
    return lock != nullptr ? lock->queue.find(key.second) : nullptr;
  };
  return waiter_changes_.take_found(find_row, most);
}

std::size_t LockTable::pending() const {
  return holder_changes_.pending() + waiter_changes_.pending() + runs_.pending() + past_.pending();
}

}  // namespace holdfast::lock
