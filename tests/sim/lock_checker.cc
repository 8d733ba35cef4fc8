#include "tests/sim/lock_checker.h"

#include <algorithm>
#include <variant>

namespace holdfast::sim {

namespace {

template <typename... Operations>
bool is_one_of(const state::Command& command) {
  return (std::holds_alternative<Operations>(command.operation) || ...);
}

bool frees_at_once(const state::Command& command) {
  const auto* const unlock = std::get_if<lock::Unlock>(&command.operation);
  return unlock != nullptr && unlock->at_once;
}

auto find_waiter(auto& queue, LeaseId lease) {
  return std::find_if(queue.begin(), queue.end(), [lease](const auto& one) { return one.lease == lease; });
}

/// Where a lease has a claim of the same number as at `name`.
std::set<std::string> locks_claimed_with(const lock::LockTable& table, const std::string& name,
                                         LeaseId lease) {
  std::set<std::string> names;
  const lock::LockTable::Claims& claims = *table.attached_to(lease);
  for (const auto& [other, claim] : claims) {
    if (claim == claims.at(name)) names.insert(other);
  }
  return names;
}

}  // namespace

void LockChecker::begin_with(const state::Machine& machine, Token last_token) {
  const lock::LockTable& table = machine.locks();
  last_token_ = last_token;
  for (const auto& [key, run] : table.runs().all()) runs_.insert(key);
  for (const auto& [name, stored] : table.all()) {
    Lock& lock = locks_[name];
    for (const auto& [token, one] : stored.holders) {
      lock.holders[token] = {one.lease,     token,
                             one.mode,      one.owner,
                             one.terms,     locks_claimed_with(table, name, one.lease),
                             one.successor, !one.eviction.by.empty()};
    }
    for (const auto& [token, one] : stored.lost)
      lock.lost[token] = {{}, token, one.mode, one.owner, one.terms, {}, "", false, one.free_at};
    for (const auto& [ticket, one] : stored.queue.waiters()) {
      lock.queue.push_back(
          {one.lease, {}, one.mode, one.owner, one.terms, locks_claimed_with(table, name, one.lease)});
    }
  }
}

void LockChecker::check(const state::Command& command, const state::Applied& applied,
                        const state::Machine& machine) {
  last_granted_ = {};
  successor_.clear();
  bool has_changes = false;
  for (const state::Event& event : applied.events) {
    const auto* const change = std::get_if<lock::Change>(&event);
    if (change != nullptr) follow(*change, command, machine);
    has_changes |= change != nullptr;
  }
  if (!has_changes) return;
  for (const auto& [name, lock] : locks_) {
    check_whole(name, lock);
    check_served(name, lock, machine);
  }
}

void LockChecker::follow(const lock::Change& change, const state::Command& command,
                         const state::Machine& machine) {
  using enum lock::ChangeType;
  Lock& lock = locks_[change.lock];
  const auto waiter = find_waiter(lock.queue, change.lease);
  const bool waits = waiter != lock.queue.end();
  const auto* const wish = std::get_if<lock::Acquire>(&command.operation);
  Claim asked;
  if (wish != nullptr) {
    asked = {wish->lease, {}, wish->mode, wish->owner, wish->terms, {wish->also.begin(), wish->also.end()}};
    asked.locks.insert(wish->lock);
    if (change.lock != wish->lock) asked.terms.once.clear();
  }
  switch (change.type) {
    case kQueued:
      if (waits) verdict_.fail(Invariant::kQueueOrder, "queued twice at " + change.lock);
      return lock.queue.push_back(asked);
    case kGranted:
      return granted(change, waits ? *waiter : asked, machine);
    case kReleased:
      return released(change, command, machine.time());
    case kAskedToResign:
      lock.holders[change.token].successor = std::get<state::AskToResign>(command.operation).successor;
      return;
    case kUnlocked:
      verdict_.count(Figure::kUnlocked);
      lock.holders[change.token].is_unlocked = true;
      return;
    case kDelayEnded:
      verdict_.count(Figure::kDelayed);
      if (lock.lost[change.token].free_at > machine.time() && !frees_at_once(command))
        verdict_.fail(Invariant::kLockDelay, "the delay of " + change.lock + " ends early");
      lock.lost.erase(change.token);
      return;
    case kProclaimed:
      return;
    case kAlreadyRun:
      verdict_.count(Figure::kRunRefused);
      break;
    case kCancelled:
    case kWaitTimedOut:
    case kLeaseEnded:
      break;
  }
  if (!waits)
    return verdict_.fail(Invariant::kQueueOrder,
                         "one leaves the queue of " + change.lock + " that is not in it");
  // A wait that a newer attempt takes over keeps its place.
  wish != nullptr ? static_cast<void>(*waiter = asked) : static_cast<void>(lock.queue.erase(waiter));
}

bool LockChecker::Lock::has_room_for(const Claim& claim) const {
  std::size_t places = 1;
  if (claim.mode == lock::Mode::kPermit) places = claim.terms.permits;
  if (claim.mode == lock::Mode::kShared) places = SIZE_MAX;
  const auto is_alike = [&claim](const auto& one) {
    return one.second.mode == claim.mode && one.second.terms.permits == claim.terms.permits;
  };
  return holders.size() + lost.size() < places && std::all_of(holders.begin(), holders.end(), is_alike) &&
         std::all_of(lost.begin(), lost.end(), is_alike);
}

void LockChecker::granted(const lock::Change& change, Claim claim, const state::Machine& machine) {
  const std::string& name = change.lock;
  Lock& lock = locks_[name];
  if (!lock.has_room_for(claim)) {
    const bool is_for_the_delay = Lock{lock.holders, {}, {}}.has_room_for(claim);
    verdict_.fail(is_for_the_delay ? Invariant::kLockDelay : Invariant::kMutualExclusion,
                  is_for_the_delay ? name + " is granted during its delay" : "too many hold " + name);
  }
  const bool is_part = claim.locks.size() > 1 && change.token == last_token_ && change.lease == last_granted_;
  if (change.token <= last_token_ && !is_part)
    verdict_.fail(Invariant::kTokenOrder, "the tokens do not increase at " + name);
  if (!lock.queue.empty() && lock.queue.front().lease != change.lease) {
    const bool is_named =
        claim.mode == lock::Mode::kCandidate && !successor_.empty() && claim.owner == successor_;
    is_named ? verdict_.count(Figure::kSuccessor)
             : verdict_.fail(Invariant::kQueueOrder, "somebody overtook the first waiter of " + name);
  }
  if (!machine.leases().is_live(change.lease))
    verdict_.fail(Invariant::kDeadLease, "a dead lease was granted " + name);
  if (!claim.terms.once.empty() && !runs_.emplace(name, claim.terms.once).second)
    verdict_.fail(Invariant::kExactlyOnce, "run " + claim.terms.once + " of " + name + " is made twice");
  if (!lock.holders.empty())
    verdict_.count(claim.mode == lock::Mode::kShared ? Figure::kShared : Figure::kPermits);
  if (is_part) verdict_.count(Figure::kSeveralLocks);
  if (const auto waiter = find_waiter(lock.queue, change.lease); waiter != lock.queue.end())
    lock.queue.erase(waiter);
  claim.token = change.token;
  lock.holders[change.token] = std::move(claim);
  last_token_ = std::max(last_token_, change.token);
  last_granted_ = change.lease;
}

void LockChecker::released(const lock::Change& change, const state::Command& command, ClusterTime now) {
  Lock& lock = locks_[change.lock];
  const auto row = lock.holders.extract(change.token);
  if (row.empty() || row.mapped().lease != change.lease)
    return verdict_.fail(Invariant::kMutualExclusion, "released by another than the holder: " + change.lock);
  Claim& holder = row.mapped();
  const auto* const release = std::get_if<state::ReleaseLock>(&command.operation);
  if (release != nullptr) successor_ = release->successor.empty() ? holder.successor : release->successor;
  if (frees_at_once(command)) freed_.insert(change.token);
  if (release != nullptr || is_one_of<state::CancelAcquire>(command) || frees_at_once(command)) return;
  if (!is_one_of<state::RevokeLease, state::EndLeases>(command))
    verdict_.fail(Invariant::kMutualExclusion, change.lock + " is taken from a holder that may be at work");
  if (holder.is_unlocked && is_one_of<state::RevokeLease>(command))
    verdict_.fail(Invariant::kLeaseLowerBound,
                  change.lock + " was unlocked, and is free before its lease has run out");
  holder.free_at = now + holder.terms.delay;
  if (holder.terms.delay > milliseconds(0)) lock.lost[change.token] = holder;
}

/// A claim holds all its locks or none.
void LockChecker::check_whole(const std::string& name, const Lock& lock) {
  for (const auto& [token, holder] : lock.holders) {
    for (const std::string& other : holder.locks) {
      if (locks_.contains(other) && locks_.at(other).holders.contains(token)) continue;
      verdict_.fail(Invariant::kAllOrNone, "a claim holds " + name + " without " + other);
    }
  }
}

/// Nobody waits who could hold.
void LockChecker::check_served(const std::string& name, const Lock& lock, const state::Machine& machine) {
  if (lock.queue.empty() || !machine.leases().is_live(lock.queue.front().lease)) return;
  const Claim& first = lock.queue.front();
  const auto could_hold = [&](const std::string& one) {
    const Lock& other = locks_.at(one);
    return !other.queue.empty() && other.queue.front().lease == first.lease && other.has_room_for(first);
  };
  if (std::all_of(first.locks.begin(), first.locks.end(), could_hold))
    verdict_.fail(Invariant::kQueueOrder, "the first waiter of " + name + " could hold it, and waits");
}

}  // namespace holdfast::sim
