#include "lock/lock_table.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/seeded_bug.h"
#include "lock/claim_memory.h"
#include "lock/nesting.h"
#include "lock/rejections.h"

namespace holdfast::lock {

namespace {

std::optional<ClusterTime> deadline_of(const Acquire& acquire, ClusterTime now) {
  if (!acquire.wait) return std::nullopt;
  return later(now, *acquire.wait);
}

/// In order, each once.
std::vector<std::string> names_of(const Acquire& acquire) {
  if (acquire.also.empty()) return {acquire.lock};
  std::vector<std::string> names = acquire.also;
  names.push_back(acquire.lock);
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

/// The claim as it stands at one of its locks. A run is one of the lock that is named first.
Waiter waiter_of(const Acquire& acquire, const std::string& lock, Ticket ticket,
                 const LockTable::Moment& moment) {
  Waiter waiter{ticket,
                acquire.lease,
                acquire.mode,
                acquire.owner,
                acquire.attempt,
                moment.now,
                deadline_of(acquire, moment.now),
                moment.user,
                acquire.terms,
                !acquire.also.empty(),
                moment.wall};
  if (lock != acquire.lock) {
    waiter.terms.once.clear();
    waiter.terms.keep = {};
  }
  return waiter;
}

Change change_of_waiter(ChangeType type, const std::string& lock, const Waiter& waiter,
                        const LockTable::Moment& moment) {
  Change change{type,    lock,         waiter.lease,    waiter.attempt,
                Token(), waiter.owner, moment.revision, age_of(waiter, moment.now, moment.wall)};
  change.ends_wait = type != ChangeType::kQueued;
  change.is_election = waiter.mode == Mode::kCandidate;
  change.user = waiter.user;
  return change;
}

/// A claim that comes at this moment can hold it.
bool is_open_to(const LockTable& locks, const std::string& name, const Lock& lock, const Acquire& acquire) {
  const bool fits = lock.admits(acquire.mode, acquire.terms.permits);
  if (lock.queue.empty()) return fits;
  if (HOLDFAST_SEEDED_BUG(reader_overtakes_a_writer) && acquire.mode == Mode::kShared) return fits;
  return (fits || HOLDFAST_SEEDED_BUG(overtaker_ignores_holders)) &&
         may_overtake(locks, name, acquire.terms.inside);
}

bool accepts_permits(const Lock& lock, std::uint32_t permits, const LockTable::Moment& moment) {
  return lock.permits() == permits || (moment.has_nesting && lock.permits() != 0 && permits != 0);
}

bool is_other_owner(const std::string& owner, const Acquire& acquire, const LockTable::Moment& moment) {
  return moment.has_nesting && !owner.empty() && !acquire.owner.empty() && owner != acquire.owner;
}

/// The part of the minimum hold time that outlasts a hold with this ending.
milliseconds hold_after(const Holder& holder, Ending ending, const LockTable::Moment& moment) {
  if (HOLDFAST_SEEDED_BUG(release_ends_the_minimum_hold) && ending == Ending::kReleased) return {};
  if (HOLDFAST_SEEDED_BUG(lost_lease_ends_the_minimum_hold) && ending == Ending::kLost) return {};
  // A holder that never started its run has done no work that others should skip.
  if (ending == Ending::kFreed || holder.terms.defers_run) return {};
  return minimum_hold_left(holder, moment.now, moment.wall);
}

/// Of a holder or a waiter.
bool has_terms_of(const auto& claim, const Acquire& acquire) {
  // Such a request would take the grant as proof that the run is recorded.
  if (claim.terms.defers_run && !acquire.terms.defers_run) return false;
  return claim.mode == acquire.mode && claim.terms.permits == acquire.terms.permits &&
         claim.terms.delay == acquire.terms.delay && claim.terms.once == acquire.terms.once &&
         claim.terms.at_least == acquire.terms.at_least && claim.terms.at_most == acquire.terms.at_most;
}

}  // namespace

Result<Acquired> LockTable::acquire(const Acquire& acquire, Ticket ticket, const Moment& moment,
                                    std::vector<Change>& changes) {
  const Names names = names_of(acquire);
  const auto is_claimed = [&](const std::string& name) { return claim_of(name, acquire.lease) != nullptr; };
  if (std::any_of(names.begin(), names.end(), is_claimed))
    return acquire_again(acquire, names, moment, changes);
  if (const Run* const run = runs_.find(acquire.lock, acquire.terms.once, moment.now)) {
    return fail(already_run(acquire.lock, acquire.terms.once, run->owner));
  }
  if (const Holder* const outer = find_outer_hold(*this, acquire))
    return Acquired{outer->token, 0, outer->lease};
  bool must_wait = paused_until_ && !HOLDFAST_SEEDED_BUG(free_lock_is_granted_during_the_pause);
  if (must_wait && !acquire.queue) return paused(acquire.lock, *paused_until_ - moment.now);
  for (const std::string& name : names) {
    const Lock* const lock = find(name);
    if (lock == nullptr) continue;
    if (!accepts_permits(*lock, acquire.terms.permits, moment))
      return other_permits(name, lock->permits(), acquire.terms.permits);
    if (is_open_to(*this, name, *lock, acquire) || (HOLDFAST_SEEDED_BUG(grant_a_held_lock) && !acquire.queue))
      continue;
    if (!acquire.queue) return busy(name, *lock);
    must_wait = true;
  }
  if (!must_wait) {
    const Token token = next_token(changes);
    for (const std::string& name : names) {
      Waiter claim = waiter_of(acquire, name, ticket, moment);
      claim.terms.defers_run = false;
      grant(name, std::move(claim), token, moment, changes);
      changes.back().ends_wait = false;
    }
    return Acquired{token, 0};
  }
  for (const std::string& name : names) {
    Waiter waiter = waiter_of(acquire, name, ticket, moment);
    changes.push_back(change_of_waiter(ChangeType::kQueued, name, waiter, moment));
    waiter_changes_.touch({name, ticket}, nullptr);
    load_waiter(name, std::move(waiter));
  }
  const std::size_t position = find(acquire.lock)->queue.size();
  break_deadlock(acquire, ticket, moment, changes);
  return Acquired{Token(), position};
}

Result<Acquired> LockTable::repeat(const Acquire& acquire, const Moment& moment,
                                   std::vector<Change>& changes) {
  if (claim_of(acquire.lock, acquire.lease) != nullptr)
    return acquire_again(acquire, names_of(acquire), moment, changes);
  if (const Run* const run = runs_.find(acquire.lock, acquire.terms.once, moment.now))
    return fail(already_run(acquire.lock, acquire.terms.once, run->owner));
  if (const Holder* const outer = find_outer_hold(*this, acquire))
    return Acquired{outer->token, 0, outer->lease};
  return finished(acquire, paused_until_.has_value());
}

/// Only a new nested waiter can close a cycle of waits. Any nested waiter in the cycle may be the one that
/// can overtake.
void LockTable::break_deadlock(const Acquire& acquire, Ticket ticket, const Moment& moment,
                               std::vector<Change>& changes) {
  if (acquire.terms.inside.empty() || waits_.joint.empty()) return;
  const Blockers blockers = find_blockers(*this, acquire.lock, ticket);
  if (!blockers.includes_any(acquire.terms.inside)) return;
  advance({blockers.nested_queues.begin(), blockers.nested_queues.end()}, moment, changes);
}

Result<Acquired> LockTable::acquire_again(const Acquire& acquire, const Names& names, const Moment& moment,
                                          std::vector<Change>& changes) {
  const Claim* const own = claim_of(acquire.lock, acquire.lease);
  if (own == nullptr || locks_of(acquire.lock, *own) != names) return other_terms(acquire);
  const Lock& lock = locks_.at(acquire.lock);
  if (own->holds) {
    const Holder& holder = lock.holders.at(Token(own->number));
    if (is_other_owner(holder.owner, acquire, moment)) return other_owner(acquire, holder.owner);
    if (acquire.attempt < holder.attempt) return outdated(acquire);
    if (!has_terms_of(holder, acquire)) return other_terms(acquire);
    // The old cluster may have ended this hold before its client received the token.
    if (paused_until_) return paused(acquire.lock, *paused_until_ - moment.now);
    if (acquire.attempt > holder.attempt) {
      // Nobody can see this change: it decides only which cancel will fit.
      for (const std::string& name : names)
        update_holder(name, holder.token, [&](Holder& held) { held.attempt = acquire.attempt; });
    }
    return Acquired{holder.token, 0};
  }
  const Waiter* const waiter = lock.queue.find(own->number);
  INVARIANT(waiter, "a lease lists a ticket that waits for nothing");
  if (is_other_owner(waiter->owner, acquire, moment)) return other_owner(acquire, waiter->owner);
  if (!acquire.queue) return busy(acquire.lock, lock);
  if (acquire.attempt < waiter->attempt) return outdated(acquire);
  if (!has_terms_of(*waiter, acquire)) return other_terms(acquire);
  const Ticket ticket = own->number;
  const std::size_t position = lock.queue.position(ticket);
  if (acquire.attempt > waiter->attempt) {
    for (const std::string& name : names) take_over(acquire, name, ticket, moment, changes);
    break_deadlock(acquire, ticket, moment, changes);
  }
  return Acquired{Token(), position};
}

void LockTable::take_over(const Acquire& acquire, const std::string& lock, Ticket ticket,
                          const Moment& moment, std::vector<Change>& changes) {
  Waiter& waiter = *locks_.at(lock).queue.find(ticket);
  waiter_changes_.touch({lock, ticket}, &waiter);
  changes.push_back(change_of_waiter(ChangeType::kCancelled, lock, waiter, moment));
  unindex_waiter(lock, waiter);
  Waiter newer = waiter_of(acquire, lock, ticket, moment);
  newer.since = waiter.since;
  newer.since_wall = waiter.since_wall;
  newer.is_joint = waiter.is_joint;
  waiter = std::move(newer);
  index_waiter(lock, waiter);
}

void LockTable::cancel(std::string_view name, LeaseId lease, std::uint64_t attempt, const Moment& moment,
                       std::vector<Change>& changes) {
  const Claim* const own = claim_of(name, lease);
  if (own == nullptr || (own->holds && HOLDFAST_SEEDED_BUG(cancel_keeps_the_grant))) return;
  const std::uint64_t current = own->holds ? find_holder(name, Token(own->number))->attempt
                                           : find(name)->queue.find(own->number)->attempt;
  if (current == attempt) cancel_claim(name, *own, moment, changes);
}

void LockTable::cancel_all(LeaseId lease, const Moment& moment, std::vector<Change>& changes) {
  while (const Claims* const claims = attached_to(lease)) {
    const auto [name, claim] = *claims->begin();
    cancel_claim(name, claim, moment, changes);
  }
}

void LockTable::cancel_claim(std::string_view name, Claim claim, const Moment& moment,
                             std::vector<Change>& changes) {
  if (!claim.holds)
    return advance(end_wait(name, claim.number, ChangeType::kCancelled, moment, changes), moment, changes);
  // The client did not use the lock, so other clients must not skip their run.
  const Token token(claim.number);
  for (const std::string& one : locks_of(name, claim))
    update_holder(one, token, [](Holder& held) { held.terms.at_least = {}; });
  advance(end_hold(name, token, Ending::kReleased, moment, changes), moment, changes);
}

Result<void> LockTable::release(std::string_view name, Token token, const Moment& moment,
                                std::vector<Change>& changes, std::string_view successor) {
  const Lock* const lock = find(name);
  if (HOLDFAST_SEEDED_BUG(release_with_an_old_token) && lock != nullptr && !lock->holders.empty()) {
    token = lock->holders.begin()->first;
  }
  const Holder* const holder = find_holder(name, token);
  if (holder == nullptr) {
    Error error = not_holder(name, token).error();
    if (past_.was_released(std::string(name), token)) error.reason = Reason::kAlreadyReleased;
    return fail(std::move(error));
  }
  const Waiter* const next = holder->mode == Mode::kCandidate
                                 ? lock->find_candidate(successor.empty() ? holder->successor : successor)
                                 : nullptr;
  Names freed = end_hold(name, token, Ending::kReleased, moment, changes);
  if (next != nullptr && !paused_until_ && moment.is_live(next->lease)) {
    const std::string elected(name);
    grant(elected, take_from_queue(elected, next->ticket), next_token(changes), moment, changes);
  }
  advance(std::move(freed), moment, changes);
  return {};
}

void LockTable::time_out(const OverdueWaiter& overdue, const Moment& moment, std::vector<Change>& changes) {
  const Lock* const lock = find(overdue.lock);
  if (lock == nullptr) return;
  if (!overdue.lease) return time_out_holder(overdue.lock, Token(overdue.ticket), moment, changes);
  const Waiter* const waiter = lock->queue.find(overdue.ticket);
  if (waiter == nullptr || waiter->lease != overdue.lease) return;
  if (!waiter->deadline || *waiter->deadline > moment.now) return;
  advance(end_wait(overdue.lock, overdue.ticket, ChangeType::kWaitTimedOut, moment, changes), moment,
          changes);
}

std::size_t LockTable::end_lease(LeaseId lease, std::size_t most, const Moment& moment,
                                 std::vector<Change>& changes) {
  std::size_t count = 0;
  for (const Claims* claims = attached_to(lease); claims && count < most; claims = attached_to(lease)) {
    const auto& [name, claim] = *claims->begin();
    advance(claim.holds ? end_hold(name, Token(claim.number), Ending::kLost, moment, changes)
                        : end_wait(name, claim.number, ChangeType::kLeaseEnded, moment, changes),
            moment, changes);
    ++count;
  }
  return count;
}

void LockTable::resume_if_due(const Moment& moment, std::vector<Change>& changes) {
  if (!paused_until_ || *paused_until_ > moment.now) return;
  paused_until_.reset();
  Names awaited;
  for (const auto& [name, lock] : locks_) {
    if (!lock.queue.empty()) awaited.push_back(name);
  }
  advance(std::move(awaited), moment, changes);
}

/// A listed holder does not make the lock busy, because the holder may have released it after the backup.
Result<void> LockTable::check_during_pause(const Acquire& acquire, ClusterTime now) const {
  if (acquire.queue || runs_.find(acquire.lock, acquire.terms.once, now) != nullptr ||
      find_outer_hold(*this, acquire) != nullptr)
    return {};
  return paused(acquire.lock, paused_until_.value_or(now) - now);
}

/// A claim on several locks that leaves one queue leaves the others too, so the list grows.
void LockTable::advance(Names locks, const Moment& moment, std::vector<Change>& changes) {
  for (std::size_t next = 0; next < locks.size(); ++next) {
    const auto lock = locks_.find(locks[next]);
    if (lock == locks_.end()) continue;
    while (!lock->second.queue.empty()) {
      const Queue& queue = lock->second.queue;
      const Ticket first =
          HOLDFAST_SEEDED_BUG(queue_is_a_stack) ? queue.waiters().rbegin()->first : queue.front();
      Names moved = serve(lock->first, lock->second, first, moment, changes);
      if (moved.empty()) moved = serve_overtakers(lock->first, lock->second, moment, changes);
      if (moved.empty()) break;
      std::remove_copy(moved.begin(), moved.end(), std::back_inserter(locks), lock->first);
    }
    if (lock->second.is_unused()) locks_.erase(lock);
  }
}

LockTable::Names LockTable::serve_overtakers(const std::string& name, const Lock& lock, const Moment& moment,
                                             std::vector<Change>& changes) {
  Names moved;
  for (const Ticket ticket : find_overtakers(*this, name)) {
    for (std::string& one : serve(name, lock, ticket, moment, changes)) moved.push_back(std::move(one));
  }
  return moved;
}

LockTable::Names LockTable::serve(const std::string& name, const Lock& lock, Ticket ticket,
                                  const Moment& moment, std::vector<Change>& changes) {
  const Waiter& waiter = *lock.queue.find(ticket);
  const Run* const run = runs_.find(name, waiter.terms.once, moment.now);
  if (run != nullptr && !HOLDFAST_SEEDED_BUG(waiter_makes_a_run_again)) {
    const std::string once = waiter.terms.once;
    const std::size_t before = changes.size();
    Names left = end_wait(name, ticket, ChangeType::kAlreadyRun, moment, changes);
    for (std::size_t i = before; i < changes.size(); ++i)
      std::tie(changes[i].by, changes[i].text) = std::tie(run->owner, once);
    return left;
  }
  if (paused_until_ && !HOLDFAST_SEEDED_BUG(waiter_is_granted_during_the_pause)) return {};
  if (!lock.admits(waiter.mode, waiter.terms.permits)) return {};
  if (!moment.is_live(waiter.lease) && !HOLDFAST_SEEDED_BUG(grant_without_looking_at_the_lease)) {
    return end_wait(name, ticket, ChangeType::kLeaseEnded, moment, changes);
  }
  Names all =
      HOLDFAST_SEEDED_BUG(several_locks_granted_in_part) ? Names{name} : locks_of(name, {false, ticket});
  for (const std::string& other_name : all) {
    if (other_name == name) continue;
    const Lock& other = locks_.at(other_name);
    if (!other.admits(waiter.mode, waiter.terms.permits)) return {};
    if (other.queue.front() != ticket && !may_overtake(*this, other_name, waiter.terms.inside)) return {};
    // Its run may be one of that lock, which is on the list of advance() and will send it away.
    if (runs_.find(other_name, other.queue.find(ticket)->terms.once, moment.now) != nullptr) return {};
  }
  const Token token = next_token(changes);
  for (const std::string& one : all) grant(one, take_from_queue(one, ticket), token, moment, changes);
  return all;
}

Token LockTable::next_token(const std::vector<Change>& changes) {
  if (!HOLDFAST_SEEDED_BUG(two_grants_with_one_token) || changes.empty()) last_token_ = last_token_.next();
  return last_token_;
}

void LockTable::grant(const std::string& lock, Waiter waiter, Token token, const Moment& moment,
                      std::vector<Change>& changes) {
  changes.push_back(change_of_waiter(ChangeType::kGranted, lock, waiter, moment));
  changes.back().token = token;
  if (!waiter.terms.defers_run || HOLDFAST_SEEDED_BUG(dead_waiter_uses_up_the_run))
    record_run(lock, waiter.owner, waiter.terms, moment);
  waiter.terms.around = {};
  waiter.terms.inside = {};
  holder_changes_.touch({token, lock}, nullptr);
  load_holder(lock, Holder{waiter.lease, token, waiter.mode, std::move(waiter.owner), waiter.attempt,
                           moment.now, std::move(waiter.terms), waiter.is_joint, moment.wall,
                           moment.keeps_past ? changes.back().lasted : milliseconds(0)});
}

void LockTable::record_run(const std::string& lock, const std::string& owner, Terms& terms,
                           const Moment& moment) {
  if (!terms.once.empty()) runs_.add({lock, terms.once}, {owner, moment.now, terms.keep});
  terms.keep = {};
  terms.defers_run = false;
}

LockTable::Names LockTable::end_hold(std::string_view of, Token token, Ending ending, const Moment& moment,
                                     std::vector<Change>& changes) {
  Names names = locks_of(of, {true, token.value()});
  for (const std::string& name : names) {
    Holder holder = unload_holder(name, token);
    record_end(name, holder, ending, moment, changes);
    const bool has_delay = ending == Ending::kLost
                               ? !HOLDFAST_SEEDED_BUG(lost_lock_has_no_delay)
                               : HOLDFAST_SEEDED_BUG(reason_starts_the_lock_delay) && changes.back().is_lost;
    const milliseconds delay = has_delay ? holder.terms.delay : milliseconds(0);
    const milliseconds hold = hold_after(holder, ending, moment);
    if (delay <= milliseconds(0) && hold <= milliseconds(0)) {
      holder_changes_.touch_erased({token, name}, holder);
      continue;
    }
    holder_changes_.touch({token, name}, &holder);
    holder.lease = {};
    holder.since = moment.now;
    holder.since_wall = moment.wall;
    holder.terms.delay = delay;
    holder.terms.at_least = hold;
    holder.free_at = later(moment.now, delay);
    load_holder(name, std::move(holder));
  }
  return names;
}

LockTable::Names LockTable::end_wait(std::string_view of, Ticket ticket, ChangeType why, const Moment& moment,
                                     std::vector<Change>& changes) {
  Names names = locks_of(of, {false, ticket});
  for (const std::string& name : names) {
    changes.push_back(change_of_waiter(why, name, take_from_queue(name, ticket), moment));
    changes.back().is_paused = paused_until_.has_value();
  }
  return names;
}

void LockTable::record_end(const std::string& name, const Holder& holder, Ending ending, const Moment& moment,
                           std::vector<Change>& changes) {
  changes.push_back(change_of(ChangeType::kReleased, name, holder, moment));
  const EndReason::Kind kind = moment.reason != nullptr ? moment.reason->kind : EndReason::Kind::kFinished;
  changes.back().is_lost =
      (ending == Ending::kLost || kind == EndReason::Kind::kLostContact) && holder.eviction.by.empty();
  changes.back().has_failed = kind == EndReason::Kind::kFailed;
  changes.back().is_election = holder.mode == Mode::kCandidate;
  if (!moment.keeps_past) return;
  const bool shows_run = moment.has_nesting && !holder.terms.defers_run;
  past_.add({name, holder.token, holder.mode, holder.owner, holder.waited, changes.back().lasted, moment.wall,
             ending, holder.eviction, shows_run ? holder.terms.once : std::string(),
             moment.reason != nullptr ? *moment.reason : EndReason()});
}

Waiter LockTable::take_from_queue(const std::string& name, Ticket ticket) {
  Queue& queue = locks_.at(name).queue;
  Waiter* const waiter = queue.find(ticket);
  INVARIANT(waiter, "a ticket was called that does not wait");
  waiter_changes_.touch_erased({name, ticket}, *waiter);
  unindex_waiter(name, *waiter);
  forget_claim(name, waiter->lease);
  Waiter taken = std::move(*waiter);
  queue.erase(ticket);
  --waiters_;
  return taken;
}

}  // namespace holdfast::lock
