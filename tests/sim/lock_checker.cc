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

/// Returns: the claim that an acquire requests, without the enclosing leases that must be ignored.
LockModel::Claim claim_requested_by(const state::Command& command, const state::Machine& machine) {
  const auto* const acquire = std::get_if<lock::Acquire>(&command.operation);
  if (acquire == nullptr) return {};
  LockModel::Claim claim{acquire->lease, acquire->mode, acquire->owner, acquire->terms, {acquire->lock}};
  claim.locks.insert(acquire->also.begin(), acquire->also.end());
  const UserId user = command.author ? command.author->user : UserId();
  std::erase_if(claim.terms.inside, [&](LeaseId outer) {
    if (!machine.leases().is_live(outer)) return true;
    return machine.auth().mode() == auth::Mode::kOn && machine.leases().find(outer)->owner != user;
  });
  return claim;
}

}  // namespace

void LockChecker::begin_with(const state::Machine& machine, Token last_token) {
  const lock::LockTable& table = machine.locks();
  last_token_ = last_token;
  paused_until_ = table.paused_until();
  for (const auto& [key, run] : table.runs().all()) runs_[key] = {run.granted, run.keep};
  for (const auto& [name, stored] : table.all()) {
    const auto claim_of = [&table, &lock_name = name](const auto& one) {
      Claim claim{one.lease, one.mode, one.owner, one.terms, {}, {one.since, one.since_wall}};
      if (one.lease) claim.locks = locks_claimed_with(table, lock_name, one.lease);
      return claim;
    };
    Lock& lock = model_.locks[name];
    for (const auto& [token, one] : stored.holders) {
      Claim& holder = lock.holders[token] = claim_of(one);
      holder.successor = one.successor;
      holder.evict_at = one.since + one.terms.at_most;
      holder.is_unlocked = !one.eviction.by.empty();
    }
    for (const auto& [token, one] : stored.lost) (lock.reserved[token] = claim_of(one)).free_at = one.free_at;
    for (const auto& [ticket, one] : stored.queue.waiters()) lock.queue.push_back(claim_of(one));
  }
}

void LockChecker::check(const state::Command& command, const state::Applied& applied,
                        const state::Machine& machine, bool is_newest) {
  if (!applied.fresh) return;
  now_ = {machine.time(), machine.wall_time()};
  has_nesting_ = machine.feature_level() >= state::level::kLockNesting;
  const bool resumes = follow_pause(command);
  requested_ = claim_requested_by(command, machine);
  last_granted_ = {};
  successor_.clear();
  replacing_ = is_newest ? requested_.lease : LeaseId();
  const bool has_older_claims = std::ranges::any_of(model_.locks, [this](const auto& row) {
    return replacing_ && row.second.claim_of(replacing_) != nullptr;
  });
  if (requested_.lease && !has_older_claims) check_response(command, applied);
  if (const auto* const start = std::get_if<lock::StartRun>(&command.operation); start && applied.reply)
    start_run(*start);
  const bool has_changes = !applied.events.claims.empty();
  for (const lock::Change& change : applied.events.claims) follow(change, command, machine);
  if (applied.reply) check_effect(command);
  const auto has_claim = [this](const auto& row) { return row.second.claim_of(replacing_) != nullptr; };
  if (!applied.reply && has_changes && replacing_ && std::ranges::any_of(model_.locks, has_claim))
    verdict_.fail(Invariant::kHonestOutcome, "a rejected acquire leaves a claim");
  if (!has_changes && !resumes) return;
  for (const auto& [name, lock] : model_.locks) {
    check_whole(name, lock);
    check_holders(name, lock, machine);
    if (!paused_until_) check_served(name, lock, machine);
  }
}

bool LockChecker::follow_pause(const state::Command& command) {
  const auto* const begin = std::get_if<state::BeginRestored>(&command.operation);
  if (begin != nullptr && (begin->lock_pause > milliseconds(0) || paused_until_))
    paused_until_ = now_.cluster + std::max(begin->lock_pause, milliseconds(1));
  if (!paused_until_ || *paused_until_ > now_.cluster || !is_one_of<state::TimeOutWaiters>(command))
    return false;
  paused_until_.reset();
  return true;
}

bool LockChecker::has_run(const std::string& name, const std::string& once) const {
  const auto found = runs_.find({name, once});
  if (found == runs_.end()) return false;
  const Run& run = found->second;
  return run.keep == milliseconds(0) || now_.cluster < run.granted + run.keep;
}

void LockChecker::check_response(const state::Command& command, const state::Applied& applied) {
  const std::string& name = std::get<lock::Acquire>(command.operation).lock;
  const state::Reply& reply = applied.reply;
  const bool is_busy = !reply && reply.error().code == Errc::kLockHeld;
  const bool is_rejected = !reply && reply.error().code == Errc::kInvalidArgument;
  if (!reply && !is_busy && !is_rejected) return;
  if (is_busy && paused_until_ && !has_run(name, requested_.terms.once))
    verdict_.fail(Invariant::kHonestOutcome, name + " is reported as held during the pause after a restore");
  if (!has_nesting_ && (!requested_.terms.inside.empty() || requested_.terms.at_least > milliseconds(0)))
    verdict_.fail(Invariant::kStateMachineSafety, "terms of a later feature level are applied to " + name);
  if (const Claim* const own = model_.at(name).claim_of(requested_.lease)) {
    if (!has_nesting_ || own->owner == requested_.owner) return;
    verdict_.count(Figure::kSecondOwner);
    if (!is_rejected) verdict_.fail(Invariant::kMutualExclusion, "two owners share one claim on " + name);
    return;
  }
  check_nested_reader(reply ? std::get<state::LockAnswer>(*reply).acquired : lock::Acquired(),
                      !applied.events.empty());
  if (requested_.mode == lock::Mode::kPermit) check_permits(name, is_rejected);
  if (is_busy && !has_run(name, requested_.terms.once) && model_.must_be_granted(requested_))
    verdict_.fail(Invariant::kQueueOrder, "a try fails although it could hold " + name);
}

void LockChecker::check_nested_reader(const lock::Acquired& acquired, bool has_events) {
  const std::string& name = *requested_.locks.begin();
  if (acquired.outer_lease) {
    verdict_.count(Figure::kNestedReader);
    const Token token = model_.token_for_nested_reader(requested_, acquired.outer_lease);
    if (!token || token != acquired.token || has_events)
      verdict_.fail(Invariant::kMutualExclusion, "a reader of " + name + " uses a hold that it may not use");
    return;
  }
  for (const LeaseId outer : requested_.terms.inside) {
    if (model_.token_for_nested_reader(requested_, outer))
      verdict_.fail(Invariant::kNoDeadlock, "a nested reader of " + name + " does not get the outer token");
  }
}

/// The workload does not mix permits with other modes on one lock.
void LockChecker::check_permits(const std::string& name, bool is_rejected) {
  const Lock& lock = model_.at(name);
  bool is_mixed = false;
  const auto compare = [&](const Claim& other) {
    is_mixed |= other.terms.permits != requested_.terms.permits;
  };
  for (const auto& [token, holder] : lock.holders) compare(holder);
  for (const auto& [token, former] : lock.reserved) compare(former);
  for (const Claim& waiter : lock.queue) compare(waiter);
  if (is_mixed && has_nesting_) verdict_.count(Figure::kMixedPermits);
  if (is_rejected != (is_mixed && !has_nesting_)) {
    verdict_.fail(Invariant::kStateMachineSafety, "a permit of " + name +
                                                      (is_rejected ? " is rejected" : " is accepted") +
                                                      " against the rule of the feature level");
  }
}

void LockChecker::follow(const lock::Change& change, const state::Command& command,
                         const state::Machine& machine) {
  using enum lock::ChangeType;
  Lock& lock = model_.locks[change.lock];
  const auto waiter = find_waiter(lock.queue, change.lease);
  const bool waits = waiter != lock.queue.end();
  Claim asked = requested_;
  if (asked.lease && change.lock != std::get<lock::Acquire>(command.operation).lock) asked.terms.once.clear();
  switch (change.type) {
    case kQueued:
      if (waits) verdict_.fail(Invariant::kQueueOrder, "queued twice at " + change.lock);
      return lock.queue.push_back(asked);
    case kGranted:
      asked.terms.defers_run = false;
      return granted(change, waits ? *waiter : asked, machine);
    case kReleased:
      return released(change, command);
    case kAskedToResign:
      lock.holders[change.token].successor = std::get<state::AskToResign>(command.operation).successor;
      return;
    case kUnlocked:
      return unlocked(change, command);
    case kDelayEnded:
      return reservation_ended(change, command);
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
  const bool is_taken_over = change.type == kCancelled && change.lease == asked.lease && !replacing_;
  is_taken_over ? static_cast<void>(*waiter = asked) : static_cast<void>(lock.queue.erase(waiter));
}

void LockChecker::granted(const lock::Change& change, Claim claim, const state::Machine& machine) {
  const std::string& name = change.lock;
  Lock& lock = model_.locks[name];
  const auto writer = downgrading_.extract(name);
  if (writer && writer.mapped().lease != change.lease)
    return verdict_.fail(Invariant::kMutualExclusion, name + " is granted in the middle of a downgrade");
  if (writer) claim = writer.mapped();
  if (claim.lease != change.lease)
    return verdict_.fail(Invariant::kQueueOrder, name + " is granted to a lease that did not request it");
  const bool is_part = claim.locks.size() > 1 && change.token == last_token_ && change.lease == last_granted_;
  if (paused_until_ && !writer)
    verdict_.fail(Invariant::kMutualExclusion, name + " is granted during the pause after a restore");
  check_room(name, claim);
  if (change.token <= last_token_ && !is_part)
    verdict_.fail(Invariant::kTokenOrder, "the tokens do not increase at " + name);
  if (!is_part) writer ? verdict_.count(Figure::kDowngraded) : check_turn(claim);
  if (!machine.leases().is_live(change.lease))
    verdict_.fail(Invariant::kDeadLease, "a dead lease was granted " + name);
  if (!writer && !claim.terms.once.empty() && !claim.terms.defers_run) record_run(name, claim.terms);
  claim.evict_at =
      writer ? std::max(claim.evict_at, now_.cluster + milliseconds(1)) : now_.cluster + claim.terms.at_most;
  if (!lock.holders.empty())
    verdict_.count(claim.mode == lock::Mode::kShared ? Figure::kShared : Figure::kPermits);
  if (is_part) verdict_.count(Figure::kSeveralLocks);
  if (const auto waiter = find_waiter(lock.queue, change.lease); waiter != lock.queue.end())
    lock.queue.erase(waiter);
  claim.since = now_;
  lock.holders[change.token] = std::move(claim);
  last_token_ = std::max(last_token_, change.token);
  last_granted_ = change.lease;
}

void LockChecker::record_run(const std::string& name, const lock::Terms& terms) {
  if (has_run(name, terms.once))
    verdict_.fail(Invariant::kExactlyOnce, "run " + terms.once + " of " + name + " is made twice");
  const bool is_new = runs_.insert_or_assign({name, terms.once}, Run{now_.cluster, terms.keep}).second;
  if (!is_new) verdict_.count(Figure::kRunRepeated);
}

void LockChecker::start_run(const lock::StartRun& start) {
  const auto& holders = model_.at(start.lock).holders;
  const auto holder = holders.find(start.token);
  if (holder == holders.end())
    return verdict_.fail(Invariant::kExactlyOnce, "a former holder starts a run of " + start.lock);
  if (!holder->second.terms.defers_run) return;
  verdict_.count(Figure::kRunStarted);
  record_run(start.lock, holder->second.terms);
  for (const std::string& name : holder->second.locks)
    model_.locks[name].holders[start.token].terms.defers_run = false;
}

void LockChecker::unlocked(const lock::Change& change, const state::Command& command) {
  Claim& holder = model_.locks[change.lock].holders[change.token];
  holder.is_unlocked = true;
  if (!is_one_of<state::TimeOutWaiters>(command)) return verdict_.count(Figure::kUnlocked);
  verdict_.count(Figure::kHoldOverdue);
  if (holder.terms.at_most == milliseconds(0) || holder.evict_at > now_.cluster)
    verdict_.fail(Invariant::kLeaseLowerBound, change.lock + " is unlocked before its maximum hold time");
}

void LockChecker::check_room(const std::string& name, const Claim& claim) {
  const Lock& lock = model_.at(name);
  if (lock.has_room_for(claim)) return;
  if (!Lock{lock.holders, {}, {}}.has_room_for(claim))
    return verdict_.fail(Invariant::kMutualExclusion, "too many hold " + name);
  for (const auto& [token, former] : lock.reserved) {
    if (former.terms.at_least > milliseconds(0))
      return verdict_.fail(Invariant::kMinimumHold, name + " is granted during a minimum hold time");
  }
  verdict_.fail(Invariant::kLockDelay, name + " is granted during its delay");
}

/// Requires: the claim has not been granted any of its locks yet.
void LockChecker::check_turn(const Claim& claim) {
  for (const std::string& name : claim.locks) {
    if (model_.at(name).is_first(claim)) continue;
    if (claim.mode == lock::Mode::kCandidate && !successor_.empty() && claim.owner == successor_) {
      verdict_.count(Figure::kSuccessor);
    } else if (model_.may_overtake(claim, name)) {
      verdict_.count(Figure::kOvertaken);
    } else {
      verdict_.fail(Invariant::kQueueOrder, "somebody overtook the first waiter of " + name);
    }
  }
}

void LockChecker::released(const lock::Change& change, const state::Command& command) {
  Lock& lock = model_.locks[change.lock];
  const auto row = lock.holders.extract(change.token);
  if (row.empty() || row.mapped().lease != change.lease)
    return verdict_.fail(Invariant::kMutualExclusion, "released by another than the holder: " + change.lock);
  Claim& holder = row.mapped();
  holder.restart_minimum_hold(now_);
  if (holder.terms.defers_run && !is_one_of<lock::Downgrade>(command)) holder.terms.at_least = {};
  const bool has_minimum_hold = holder.terms.at_least > milliseconds(0);
  if (frees_at_once(command)) freed_.insert(change.token);
  if (frees_at_once(command) || is_one_of<state::CancelAcquire>(command) || change.lease == replacing_) {
    if (has_minimum_hold) verdict_.count(Figure::kHoldCleared);
    return;
  }
  if (const auto* const downgrade = std::get_if<lock::Downgrade>(&command.operation)) {
    if (downgrade->token != change.token || holder.mode != lock::Mode::kExclusive || !has_nesting_)
      verdict_.fail(Invariant::kMutualExclusion,
                    "a downgrade ends a hold that it may not end: " + change.lock);
    holder.mode = lock::Mode::kShared;
    downgrading_[change.lock] = holder;
    return;
  }
  if (const auto* const release = std::get_if<state::ReleaseLock>(&command.operation)) {
    successor_ = release->successor.empty() ? holder.successor : release->successor;
  } else if (!is_one_of<state::RevokeLease, state::EndLeases>(command)) {
    verdict_.fail(Invariant::kMutualExclusion, change.lock + " is taken from a holder that may be at work");
  } else if (holder.is_unlocked && is_one_of<state::RevokeLease>(command)) {
    verdict_.fail(Invariant::kLeaseLowerBound,
                  change.lock + " was unlocked, and is free before its lease has run out");
  } else {
    holder.free_at = now_.cluster + holder.terms.delay;
  }
  const bool has_delay = holder.free_at > now_.cluster;
  if (has_delay) verdict_.count(Figure::kDelayed);
  if (has_minimum_hold) verdict_.count(Figure::kMinimumHold);
  if (has_minimum_hold || has_delay) lock.reserved[change.token] = holder;
}

void LockChecker::reservation_ended(const lock::Change& change, const state::Command& command) {
  const auto row = model_.locks[change.lock].reserved.extract(change.token);
  if (row.empty())
    return verdict_.fail(Invariant::kMinimumHold, change.lock + " stayed taken after its hold had ended");
  const Claim& former = row.mapped();
  if (frees_at_once(command)) return;
  if (former.free_at > now_.cluster)
    verdict_.fail(Invariant::kLockDelay, "the delay of " + change.lock + " ends early");
  if (former.minimum_hold_left(now_) > milliseconds(0))
    verdict_.fail(Invariant::kMinimumHold, "the minimum hold time of " + change.lock + " ends early");
}

/// Requires: the command succeeded.
void LockChecker::check_effect(const state::Command& command) {
  if (const auto* const downgrade = std::get_if<lock::Downgrade>(&command.operation))
    check_downgraded(*downgrade);
  if (const auto* const revoke = std::get_if<state::RevokeLeases>(&command.operation);
      revoke != nullptr && revoke->force)
    check_forced(*revoke);
  if (const auto* const forget = std::get_if<state::ForgetRuns>(&command.operation)) forget_runs(*forget);
  if (frees_at_once(command)) {
    const auto& unlock = std::get<lock::Unlock>(command.operation);
    if (!unlock.token && !model_.at(unlock.lock).reserved.empty())
      verdict_.fail(Invariant::kMinimumHold, unlock.lock + " stays taken after an immediate unlock");
  }
  const auto* const time_out = std::get_if<state::TimeOutWaiters>(&command.operation);
  if (time_out == nullptr) return;
  for (const lock::OverdueWaiter& overdue : time_out->waiters) {
    const auto& reserved = model_.at(overdue.lock).reserved;
    const auto former = reserved.find(Token(overdue.ticket));
    if (overdue.lease || former == reserved.end()) continue;
    if (former->second.free_at <= now_.cluster && former->second.minimum_hold_left(now_) == milliseconds(0))
      verdict_.fail(Invariant::kMinimumHold, overdue.lock + " stays taken although its time is over");
  }
}

/// A holder that is not unlocked could be revoked by its client while its work still runs.
void LockChecker::check_forced(const state::RevokeLeases& revoke) {
  for (const auto& [name, lock] : model_.locks) {
    for (const auto& [token, holder] : lock.holders) {
      if (!holder.is_unlocked && std::ranges::find(revoke.leases, holder.lease) != revoke.leases.end())
        verdict_.fail(Invariant::kLeaseLowerBound, "a forced revocation does not unlock " + name);
    }
  }
}

/// A world has far fewer runs than one command may forget.
void LockChecker::forget_runs(const state::ForgetRuns& forget) {
  std::erase_if(runs_, [&](const auto& row) {
    const bool matches =
        row.first.first.starts_with(forget.prefix) && now_.cluster - row.second.granted >= forget.older_than;
    if (matches) verdict_.count(Figure::kRunForgotten);
    return matches;
  });
}

void LockChecker::check_downgraded(const lock::Downgrade& downgrade) {
  const auto& holders = model_.at(downgrade.lock).holders;
  const bool is_reader = std::any_of(holders.begin(), holders.end(), [&](const auto& row) {
    return row.second.lease == downgrade.lease && row.second.mode == lock::Mode::kShared;
  });
  if (!is_reader || !downgrading_.empty() || holders.contains(downgrade.token)) {
    verdict_.fail(Invariant::kMutualExclusion,
                  "a downgrade does not replace the write token of " + downgrade.lock + " with a read token");
  }
}

/// A claim holds all its locks or none.
void LockChecker::check_whole(const std::string& name, const Lock& lock) {
  for (const auto& [token, holder] : lock.holders) {
    for (const std::string& other : holder.locks) {
      if (model_.at(other).holders.contains(token)) continue;
      verdict_.fail(Invariant::kAllOrNone, "a claim holds " + name + " without " + other);
    }
  }
}

/// A deferred run is still unused, and the leader will wake up for each maximum hold time.
void LockChecker::check_holders(const std::string& name, const Lock& lock, const state::Machine& machine) {
  for (const auto& [token, holder] : lock.holders) {
    const std::string& run = holder.terms.once;
    if (holder.terms.defers_run && !has_run(name, run) &&
        machine.locks().runs().find(name, run, now_.cluster))
      verdict_.fail(Invariant::kExactlyOnce, "a waiter uses up a run of " + name + " without starting it");
    if (holder.terms.at_most == milliseconds(0) || holder.is_unlocked) continue;
    if (machine.locks().next_deadline().value_or(ClusterTime::max()) > holder.evict_at)
      verdict_.fail(Invariant::kProgress, name + " can be held beyond its maximum hold time");
  }
}

/// Nobody waits who could hold.
void LockChecker::check_served(const std::string& name, const Lock& lock, const state::Machine& machine) {
  for (const Claim& waiter : lock.queue) {
    if (!machine.leases().is_live(waiter.lease) || !model_.must_be_granted(waiter)) continue;
    if (waiter.terms.inside.empty()) {
      verdict_.fail(Invariant::kQueueOrder, "the first waiter of " + name + " could hold it, and waits");
    } else {
      verdict_.fail(Invariant::kNoDeadlock, "a nested waiter could hold " + name + ", and waits");
    }
  }
}

}  // namespace holdfast::sim
