#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/seeded_bug.h"
#include "base/text.h"
#include "lock/claim_memory.h"
#include "lock/lock_table.h"

/// What is done to a claim while it holds: by a leader itself, and by operators.
namespace holdfast::lock {

namespace {

/// `wanted`: zero: all.
std::vector<Token> tokens_among(const std::map<Token, Holder>& holders, Token wanted) {
  std::vector<Token> tokens;
  for (const auto& [token, holder] : holders) {
    if (!wanted || token == wanted) tokens.push_back(token);
  }
  return tokens;
}

}  // namespace

Result<void> LockTable::proclaim(std::string_view lock, Token token, const std::string& value,
                                 const Moment& moment, std::vector<Change>& changes, Revision revision) {
  if (Result<void> leads = check_leader(lock, token); !leads) return leads;
  const Holder& current = *find_holder(lock, token);
  if (revision ? revision <= current.value_revision : current.terms.value == value) return {};
  const std::string name(lock);
  const Holder& leader = update_holder(name, token, [&](Holder& held) {
    held.terms.value = value;
    held.value_revision = revision;
  });
  changes.push_back(change_of(ChangeType::kProclaimed, name, leader, moment));
  return {};
}

Result<void> LockTable::ask_to_resign(std::string_view lock, Token token, const std::string& successor,
                                      const Moment& moment, std::vector<Change>& changes) {
  const std::string name(lock);
  const Lock* const election = find(name);
  if (!token && election != nullptr && !election->holders.empty()) token = election->holders.begin()->first;
  if (Result<void> leads = check_leader(name, token); !leads) return leads;
  if (!successor.empty() && election->find_candidate(successor) == nullptr) {
    return fail(Errc::kInvalidArgument, "no waiting candidate in election \"" + name +
                                            "\" has the owner or value \"" + successor +
                                            "\"; run holdfast locks to list the candidates");
  }
  const Holder& leader = update_holder(name, token, [&](Holder& held) {
    held.is_asked_to_resign = true;
    held.successor = successor;
  });
  changes.push_back(change_of(ChangeType::kAskedToResign, name, leader, moment));
  if (HOLDFAST_SEEDED_BUG(handover_while_the_leader_works)) return release(name, token, moment, changes);
  return {};
}

Result<Token> LockTable::downgrade(const Downgrade& downgrade, const Moment& moment,
                                   std::vector<Change>& changes) {
  const Claim* const own = claim_of(downgrade.lock, downgrade.lease);
  if (own == nullptr || !own->holds || !moment.is_live(downgrade.lease))
    return not_holder(downgrade.lock, downgrade.token);
  const Holder& current = *find_holder(downgrade.lock, Token(own->number));
  if (current.mode == Mode::kShared && current.token >= downgrade.token) return current.token;
  if (current.token != downgrade.token) return not_holder(downgrade.lock, downgrade.token);
  if (current.mode != Mode::kExclusive) {
    return fail(Errc::kInvalidArgument,
                "lock \"" + downgrade.lock +
                    "\" is a semaphore or an election; only an exclusive lock can be downgraded");
  }
  Names names = locks_of(downgrade.lock, *own);
  const Token token = HOLDFAST_SEEDED_BUG(downgrade_keeps_the_token) ? downgrade.token : next_token(changes);
  for (const std::string& name : names) {
    Holder holder = unload_holder(name, downgrade.token);
    holder_changes_.touch_erased({downgrade.token, name}, holder);
    record_end(name, holder, Ending::kReleased, moment, changes);
    if (HOLDFAST_SEEDED_BUG(downgrade_lets_a_writer_in)) advance({name}, moment, changes);
    holder.terms.at_least = minimum_hold_left(holder, moment.now, moment.wall);
    if (const auto end = end_of_maximum_hold(holder); end && !HOLDFAST_SEEDED_BUG(downgrade_extends_the_hold))
      holder.terms.at_most = std::max(*end - moment.now, milliseconds(1));
    holder.token = token;
    holder.mode = Mode::kShared;
    holder.since = moment.now;
    holder.since_wall = moment.wall;
    holder.waited = {};
    changes.push_back(change_of(ChangeType::kGranted, name, holder, moment));
    holder_changes_.touch({token, name}, nullptr);
    load_holder(name, std::move(holder));
  }
  advance(std::move(names), moment, changes);
  return token;
}

Result<void> LockTable::start_run(const StartRun& start, const Moment& moment, std::vector<Change>& changes) {
  const Holder* const holder = find_holder(start.lock, start.token);
  if (holder == nullptr) return not_holder(start.lock, start.token);
  if (holder->terms.once.empty()) {
    return fail(Errc::kInvalidArgument, "the holder of lock \"" + start.lock +
                                            "\" has no run; name the first lock of a request with once");
  }
  if (!holder->terms.defers_run) return {};
  if (!moment.is_live(holder->lease) || !holder->eviction.by.empty())
    return fail(Errc::kNotHolder, "lock \"" + start.lock + "\" was lost before its run started");
  // The holders of a shared lock or a semaphore can have the same run.
  const Run* const run = runs_.find(start.lock, holder->terms.once, moment.now);
  if (run != nullptr && !HOLDFAST_SEEDED_BUG(two_holders_start_one_run))
    return fail(already_run(start.lock, holder->terms.once, run->owner));
  for (const std::string& name : locks_of(start.lock, {true, start.token.value()}))
    update_holder(name, start.token, [&](Holder& held) { record_run(name, held.owner, held.terms, moment); });
  advance({start.lock}, moment, changes);
  return {};
}

void LockTable::time_out_holder(const std::string& lock, Token token, const Moment& moment,
                                std::vector<Change>& changes) {
  const Holder* const holder = find_holder(lock, token);
  if (holder == nullptr) return time_out_former_holder(lock, token, moment, changes);
  const std::optional<ClusterTime> end = end_of_maximum_hold(*holder);
  if (!end || *end > moment.now) return;
  const std::size_t before = changes.size();
  evict(lock, token, {"the maximum hold time", duration_text(holder->terms.at_most)}, moment, changes);
  for (std::size_t i = before; i < changes.size(); ++i) changes[i].is_overdue = true;
  if (HOLDFAST_SEEDED_BUG(maximum_hold_frees_the_lock))
    advance(end_hold(lock, token, Ending::kFreed, moment, changes), moment, changes);
}

/// The minimum hold time ends by either clock. The lock delay protects a resource, so only cluster time,
/// which cannot jump ahead, ends it.
void LockTable::time_out_former_holder(const std::string& lock, Token token, const Moment& moment,
                                       std::vector<Change>& changes) {
  const std::map<Token, Holder>& lost = find(lock)->lost;
  const auto found = lost.find(token);
  if (found == lost.end() || minimum_hold_left(found->second, moment.now, moment.wall) > milliseconds(0))
    return;
  if (found->second.free_at <= moment.now) {
    end_delay(lock, token, moment, changes);
    advance({lock}, moment, changes);
  } else if (found->second.terms.at_least > milliseconds(0)) {
    Holder holder = unload_holder(lock, token);
    holder_changes_.touch({token, lock}, &holder);
    holder.terms.at_least = {};
    load_holder(lock, std::move(holder));
  }
}

void LockTable::end_delay(const std::string& lock, Token token, const Moment& moment,
                          std::vector<Change>& changes) {
  const Holder holder = unload_holder(lock, token);
  holder_changes_.touch_erased({token, lock}, holder);
  changes.push_back(change_of(ChangeType::kDelayEnded, lock, holder, moment));
}

Result<void> LockTable::unlock(const Unlock& unlock, const Moment& moment, std::vector<Change>& changes) {
  const Lock* const lock = find(unlock.lock);
  if (lock == nullptr) return not_holder(unlock.lock, unlock.token);
  const std::vector<Token> holders = tokens_among(lock->holders, unlock.token);
  const std::vector<Token> lost =
      unlock.at_once ? tokens_among(lock->lost, unlock.token) : std::vector<Token>();
  if (holders.empty() && lost.empty()) return not_holder(unlock.lock, unlock.token);
  Names freed{unlock.lock};
  for (const Token token : holders) {
    evict(unlock.lock, token, unlock.eviction, moment, changes);
    if (!unlock.at_once) continue;
    for (std::string& name : end_hold(unlock.lock, token, Ending::kFreed, moment, changes))
      freed.push_back(std::move(name));
  }
  for (const Token token : lost) end_delay(unlock.lock, token, moment, changes);
  advance(std::move(freed), moment, changes);
  return {};
}

void LockTable::evict(const std::string& lock, Token token, const Eviction& eviction, const Moment& moment,
                      std::vector<Change>& changes) {
  const Claim claim{true, token.value()};
  for (const std::string& name : locks_of(lock, claim)) {
    const Holder& holder = update_holder(name, token, [&](Holder& held) {
      if (const auto end = end_of_maximum_hold(held)) deadlines_.erase({*end, name, claim});
      held.eviction = eviction;
    });
    Change& change = changes.emplace_back(change_of(ChangeType::kUnlocked, name, holder, moment));
    change.by = eviction.by;
    change.text = eviction.why;
  }
}

const Holder& LockTable::update_holder(const std::string& lock, Token token,
                                       const std::function<void(Holder&)>& change) {
  Holder& holder = locks_.at(lock).holders.at(token);
  holder_changes_.touch({token, lock}, &holder);
  meter_.remove(lock, lock::memory_bytes(lock, holder));
  groups_.remove(holder);
  change(holder);
  groups_.add(holder);
  meter_.add(lock, lock::memory_bytes(lock, holder));
  return holder;
}

Result<void> LockTable::check_leader(std::string_view lock, Token token) const {
  const Holder* const holder = find_holder(lock, token);
  if (holder == nullptr) return not_holder(lock, token);
  if (holder->mode == Mode::kCandidate) return {};
  return fail(Errc::kInvalidArgument, "\"" + std::string(lock) + "\" has no leader: \"" + holder->owner +
                                          "\" holds it as a lock, not as a candidate");
}

std::unexpected<Error> LockTable::not_holder(std::string_view name, Token token) const {
  const Lock* const lock = find(name);
  std::string present = "the lock has no holder";
  if (lock != nullptr && !lock->holders.empty()) {
    present = "the current holder has token " + std::to_string(lock->holders.begin()->first.value());
  } else if (lock != nullptr && !lock->lost.empty()) {
    present = lock->lost.begin()->second.terms.at_least > milliseconds(0)
                  ? "the previous holder's minimum hold time has not ended; holdfast unlock --now ends it"
                  : "the previous holder lost the lock, and the lock delay has not ended";
  }
  const std::string quoted = "lock \"" + std::string(name) + "\"";
  return fail(
      Errc::kNotHolder,
      (token ? "token " + std::to_string(token.value()) + " does not hold " + quoted + "; " : quoted + ": ") +
          present);
}

Change LockTable::change_of(ChangeType type, const std::string& lock, const Holder& holder,
                            const Moment& moment) {
  return Change{type,         lock,         holder.lease,    holder.attempt,
                holder.token, holder.owner, moment.revision, age_of(holder, moment.now, moment.wall)};
}

}  // namespace holdfast::lock
