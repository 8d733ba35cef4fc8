#include <string>
#include <utility>
#include <vector>

#include "base/seeded_bug.h"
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
                                 const Moment& moment, std::vector<Change>& changes) {
  if (Result<void> leads = check_leader(lock, token); !leads) return leads;
  if (find_holder(lock, token)->terms.value == value) return {};
  const std::string name(lock);
  const Holder& leader = update_holder(name, token, [&](Holder& held) { held.terms.value = value; });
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

Result<void> LockTable::unlock(const Unlock& unlock, const Moment& moment, std::vector<Change>& changes) {
  const Lock* const lock = find(unlock.lock);
  if (lock == nullptr) return not_holder(unlock.lock, unlock.token);
  const std::vector<Token> holders = tokens_among(lock->holders, unlock.token);
  const std::vector<Token> lost =
      unlock.at_once ? tokens_among(lock->lost, unlock.token) : std::vector<Token>();
  if (holders.empty() && lost.empty()) return not_holder(unlock.lock, unlock.token);
  Names freed{unlock.lock};
  for (const Token token : holders) {
    for (const std::string& name : locks_of(unlock.lock, {true, token.value()})) {
      const Holder& holder =
          update_holder(name, token, [&](Holder& held) { held.eviction = unlock.eviction; });
      Change& change = changes.emplace_back(change_of(ChangeType::kUnlocked, name, holder, moment));
      change.by = unlock.eviction.by;
      change.text = unlock.eviction.why;
    }
    if (!unlock.at_once) continue;
    for (std::string& name : end_hold(unlock.lock, token, Ending::kFreed, moment, changes))
      freed.push_back(std::move(name));
  }
  for (const Token token : lost) end_delay(unlock.lock, token, moment, changes);
  advance(std::move(freed), moment, changes);
  return {};
}

const Holder& LockTable::update_holder(const std::string& lock, Token token,
                                       const std::function<void(Holder&)>& change) {
  Holder& holder = locks_.at(lock).holders.at(token);
  holder_changes_.touch({lock, token.value()}, &holder);
  claim_bytes_ -= lock::memory_bytes(lock, holder);
  change(holder);
  claim_bytes_ += lock::memory_bytes(lock, holder);
  return holder;
}

Result<void> LockTable::check_leader(std::string_view lock, Token token) const {
  const Holder* const holder = find_holder(lock, token);
  if (holder == nullptr) return not_holder(lock, token);
  if (holder->mode == Mode::kCandidate) return {};
  return fail(Errc::kInvalidArgument, "\"" + std::string(lock) + "\" has no leader: \"" + holder->owner +
                                          "\" holds it as a lock, not as a candidate");
}

tl::unexpected<Error> LockTable::not_holder(std::string_view name, Token token) const {
  const Lock* const lock = find(name);
  std::string present = "the lock has no holder";
  if (lock != nullptr && !lock->holders.empty()) {
    present = "the current holder has token " + std::to_string(lock->holders.begin()->first.value());
  } else if (lock != nullptr && !lock->lost.empty()) {
    present = "the previous holder lost the lock, and the lock delay has not ended";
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
