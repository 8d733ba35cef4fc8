#include "lock/lock_table.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/seeded_bug.h"
#include "lock/claim_memory.h"

namespace holdfast::lock {

namespace {

/// Saturates: a wait of a million years is "as long as it takes", not a moment in the past.
ClusterTime later(ClusterTime now, milliseconds wait) {
  if (wait <= milliseconds::zero()) return now;
  return wait > ClusterTime::max() - now ? ClusterTime::max() : now + wait;
}

std::optional<ClusterTime> deadline_of(const Acquire& acquire, ClusterTime now) {
  if (!acquire.wait) return std::nullopt;
  return later(now, *acquire.wait);
}

/// In order, each once.
std::vector<std::string> names_of(const Acquire& acquire) {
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
  if (lock != acquire.lock) waiter.terms.once.clear();
  return waiter;
}

Change change_of_waiter(ChangeType type, const std::string& lock, const Waiter& waiter,
                        const LockTable::Moment& moment) {
  return Change{type,    lock,         waiter.lease,    waiter.attempt,
                Token(), waiter.owner, moment.revision, age_of(waiter, moment.now, moment.wall)};
}

/// A claim that comes at this moment can hold it.
bool is_open_to(const Lock& lock, const Acquire& acquire) {
  const bool overtakes = HOLDFAST_SEEDED_BUG(reader_overtakes_a_writer) && acquire.mode == Mode::kShared;
  return (lock.queue.empty() || overtakes) && lock.admits(acquire.mode, acquire.terms.permits);
}

/// Of a holder or a waiter.
bool has_terms_of(const auto& claim, const Acquire& acquire) {
  return claim.mode == acquire.mode && claim.terms.permits == acquire.terms.permits &&
         claim.terms.delay == acquire.terms.delay && claim.terms.once == acquire.terms.once;
}

tl::unexpected<Error> busy(const std::string& name, const Lock& lock) {
  std::string why;
  if (!lock.holders.empty()) {
    const Holder& holder = lock.holders.begin()->second;
    why = "is held by \"" + holder.owner + "\" with token " + std::to_string(holder.token.value());
    if (lock.holders.size() > 1) why += " and by " + std::to_string(lock.holders.size() - 1) + " more";
  } else if (!lock.lost.empty()) {
    why = "is unavailable during its lock delay: the previous holder \"" + lock.lost.begin()->second.owner +
          "\" lost the lock";
  } else {
    why = "is not held";
  }
  if (!lock.queue.empty())
    why += ", and \"" + lock.queue.find(lock.queue.front())->owner + "\" is next in the queue";
  return fail(Errc::kLockHeld, "lock \"" + name + "\" " + why);
}

tl::unexpected<Error> other_permits(const std::string& name, std::uint32_t has, std::uint32_t asked) {
  const auto text = [](std::uint32_t permits) {
    return permits == 0 ? std::string("no permits") : std::to_string(permits) + " permits";
  };
  return fail(Errc::kInvalidArgument,
              "lock \"" + name + "\" is in use with " + text(has) + ", but this request specifies " +
                  text(asked) + "; use the same number, or wait until the lock has no holders or waiters");
}

tl::unexpected<Error> other_terms(const Acquire& acquire) {
  return fail(Errc::kInvalidArgument,
              "the lease already holds or is waiting for lock \"" + acquire.lock +
                  "\", or a lock requested with it, with a different mode, options or set of locks; release "
                  "or cancel that request first, or use another lease");
}

tl::unexpected<Error> outdated(const Acquire& acquire) {
  return fail(Errc::kCancelled, "attempt " + std::to_string(acquire.attempt) + " to acquire lock \"" +
                                    acquire.lock + "\" was replaced by a newer attempt with the same lease");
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
  bool must_wait = false;
  for (const std::string& name : names) {
    const Lock* const lock = find(name);
    if (lock == nullptr) continue;
    if (lock->permits() != acquire.terms.permits)
      return other_permits(name, lock->permits(), acquire.terms.permits);
    if (is_open_to(*lock, acquire) || (HOLDFAST_SEEDED_BUG(grant_a_held_lock) && !acquire.queue)) continue;
    if (!acquire.queue) return busy(name, *lock);
    must_wait = true;
  }
  if (!must_wait) {
    const Token token = next_token(changes);
    for (const std::string& name : names)
      grant(name, waiter_of(acquire, name, ticket, moment), token, moment, changes);
    return Acquired{token, 0};
  }
  for (const std::string& name : names) {
    Waiter waiter = waiter_of(acquire, name, ticket, moment);
    changes.push_back(change_of_waiter(ChangeType::kQueued, name, waiter, moment));
    waiter_changes_.touch({name, ticket}, nullptr);
    load_waiter(name, std::move(waiter));
  }
  return Acquired{Token(), find(acquire.lock)->queue.size()};
}

Result<Acquired> LockTable::acquire_again(const Acquire& acquire, const Names& names, const Moment& moment,
                                          std::vector<Change>& changes) {
  const Claim* const own = claim_of(acquire.lock, acquire.lease);
  if (own == nullptr || locks_of(acquire.lock, *own) != names) return other_terms(acquire);
  const Lock& lock = locks_.at(acquire.lock);
  if (own->holds) {
    const Holder& holder = lock.holders.at(Token(own->number));
    if (acquire.attempt < holder.attempt) return outdated(acquire);
    if (!has_terms_of(holder, acquire)) return other_terms(acquire);
    if (acquire.attempt > holder.attempt) {
      // Nobody can see this change: it decides only which cancel will fit.
      for (const std::string& name : names)
        update_holder(name, holder.token, [&](Holder& held) { held.attempt = acquire.attempt; });
    }
    return Acquired{holder.token, 0};
  }
  const Waiter* const waiter = lock.queue.find(own->number);
  INVARIANT(waiter, "a lease lists a ticket that waits for nothing");
  if (!acquire.queue) return busy(acquire.lock, lock);
  if (acquire.attempt < waiter->attempt) return outdated(acquire);
  if (!has_terms_of(*waiter, acquire)) return other_terms(acquire);
  if (acquire.attempt > waiter->attempt) {
    for (const std::string& name : names) take_over(acquire, name, own->number, moment, changes);
  }
  return Acquired{Token(), lock.queue.position(own->number)};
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
  if (own == nullptr) return;
  if (own->holds) {
    const Token token(own->number);
    if (HOLDFAST_SEEDED_BUG(cancel_keeps_the_grant) || find_holder(name, token)->attempt != attempt) return;
    advance(end_hold(name, token, Ending::kReleased, moment, changes), moment, changes);
  } else if (find(name)->queue.find(own->number)->attempt == attempt) {
    advance(end_wait(name, own->number, ChangeType::kCancelled, moment, changes), moment, changes);
  }
}

Result<void> LockTable::release(std::string_view name, Token token, const Moment& moment,
                                std::vector<Change>& changes, std::string_view successor) {
  const Lock* const lock = find(name);
  if (HOLDFAST_SEEDED_BUG(release_with_an_old_token) && lock != nullptr && !lock->holders.empty()) {
    token = lock->holders.begin()->first;
  }
  const Holder* const holder = find_holder(name, token);
  if (holder == nullptr) return not_holder(name, token);
  const Waiter* const next = holder->mode == Mode::kCandidate
                                 ? lock->find_candidate(successor.empty() ? holder->successor : successor)
                                 : nullptr;
  Names freed = end_hold(name, token, Ending::kReleased, moment, changes);
  if (next != nullptr && moment.is_live(next->lease)) {
    const std::string elected(name);
    grant(elected, take_from_queue(elected, next->ticket), next_token(changes), moment, changes);
  }
  advance(std::move(freed), moment, changes);
  return {};
}

void LockTable::time_out(const OverdueWaiter& overdue, const Moment& moment, std::vector<Change>& changes) {
  const Lock* const lock = find(overdue.lock);
  if (lock == nullptr) return;
  if (!overdue.lease) {
    const auto lost = lock->lost.find(Token(overdue.ticket));
    if (lost == lock->lost.end() || lost->second.free_at > moment.now) return;
    end_delay(overdue.lock, lost->first, moment, changes);
    return advance({overdue.lock}, moment, changes);
  }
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

/// A claim on several locks that leaves one queue leaves the others too, so the list grows.
void LockTable::advance(Names locks, const Moment& moment, std::vector<Change>& changes) {
  for (std::size_t next = 0; next < locks.size(); ++next) {
    const auto lock = locks_.find(locks[next]);
    if (lock == locks_.end()) continue;
    while (!lock->second.queue.empty()) {
      const Names moved = serve_first(lock->first, lock->second, moment, changes);
      if (moved.empty()) break;
      std::remove_copy(moved.begin(), moved.end(), std::back_inserter(locks), lock->first);
    }
    if (lock->second.is_unused()) locks_.erase(lock);
  }
}

LockTable::Names LockTable::serve_first(const std::string& name, const Lock& lock, const Moment& moment,
                                        std::vector<Change>& changes) {
  const Ticket first =
      HOLDFAST_SEEDED_BUG(queue_is_a_stack) ? lock.queue.waiters().rbegin()->first : lock.queue.front();
  const Waiter& waiter = *lock.queue.find(first);
  const Run* const run = runs_.find(name, waiter.terms.once, moment.now);
  if (run != nullptr && !HOLDFAST_SEEDED_BUG(waiter_makes_a_run_again)) {
    const std::string once = waiter.terms.once;
    const std::size_t before = changes.size();
    Names left = end_wait(name, first, ChangeType::kAlreadyRun, moment, changes);
    for (std::size_t i = before; i < changes.size(); ++i)
      std::tie(changes[i].by, changes[i].text) = std::tie(run->owner, once);
    return left;
  }
  if (!lock.admits(waiter.mode, waiter.terms.permits)) return {};
  if (!moment.is_live(waiter.lease) && !HOLDFAST_SEEDED_BUG(grant_without_looking_at_the_lease)) {
    return end_wait(name, first, ChangeType::kLeaseEnded, moment, changes);
  }
  Names all =
      HOLDFAST_SEEDED_BUG(several_locks_granted_in_part) ? Names{name} : locks_of(name, {false, first});
  for (const std::string& other_name : all) {
    if (other_name == name) continue;
    const Lock& other = locks_.at(other_name);
    if (other.queue.front() != first || !other.admits(waiter.mode, waiter.terms.permits)) return {};
    // Its run may be one of that lock, which is on the list of advance() and will send it away.
    if (runs_.find(other_name, other.queue.find(first)->terms.once, moment.now) != nullptr) return {};
  }
  const Token token = next_token(changes);
  for (const std::string& one : all) grant(one, take_from_queue(one, first), token, moment, changes);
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
  if (!waiter.terms.once.empty()) runs_.add({lock, waiter.terms.once}, {waiter.owner, moment.now});
  waiter.terms.around.clear();
  holder_changes_.touch({lock, token.value()}, nullptr);
  load_holder(lock, Holder{waiter.lease, token, waiter.mode, std::move(waiter.owner), waiter.attempt,
                           moment.now, std::move(waiter.terms), waiter.is_joint, moment.wall,
                           moment.keeps_past ? changes.back().lasted : milliseconds(0)});
}

LockTable::Names LockTable::end_hold(std::string_view of, Token token, Ending ending, const Moment& moment,
                                     std::vector<Change>& changes) {
  Names names = locks_of(of, {true, token.value()});
  for (const std::string& name : names) {
    Lock& lock = locks_.at(name);
    auto row = lock.holders.extract(token);
    INVARIANT(!row.empty(), "a token was released that holds nothing");
    Holder& holder = row.mapped();
    claim_bytes_ -= lock::memory_bytes(name, holder);
    if (lock.holders.empty()) --held_;
    forget_claim(name, holder.lease);
    changes.push_back(change_of(ChangeType::kReleased, name, holder, moment));
    if (moment.keeps_past) {
      past_.add({name, token, holder.mode, holder.owner, holder.waited, changes.back().lasted, moment.wall,
                 ending, holder.eviction});
    }
    if (ending != Ending::kLost || holder.terms.delay <= milliseconds(0) ||
        HOLDFAST_SEEDED_BUG(lost_lock_has_no_delay)) {
      holder_changes_.touch_erased({name, token.value()}, holder);
      continue;
    }
    holder_changes_.touch({name, token.value()}, &holder);
    holder.lease = {};
    holder.since = moment.now;
    holder.since_wall = moment.wall;
    holder.free_at = later(moment.now, holder.terms.delay);
    load_holder(name, std::move(holder));
  }
  return names;
}

LockTable::Names LockTable::end_wait(std::string_view of, Ticket ticket, ChangeType why, const Moment& moment,
                                     std::vector<Change>& changes) {
  Names names = locks_of(of, {false, ticket});
  for (const std::string& name : names)
    changes.push_back(change_of_waiter(why, name, take_from_queue(name, ticket), moment));
  return names;
}

void LockTable::end_delay(const std::string& name, Token token, const Moment& moment,
                          std::vector<Change>& changes) {
  const auto row = locks_.at(name).lost.extract(token);
  holder_changes_.touch_erased({name, token.value()}, row.mapped());
  claim_bytes_ -= lock::memory_bytes(name, row.mapped());
  deadlines_.erase({row.mapped().free_at, name, Claim{true, token.value()}});
  changes.push_back(change_of(ChangeType::kDelayEnded, name, row.mapped(), moment));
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
