#pragma once

#include <string>

#include "schema/lock.h"
#include "state/operations/operation.h"

namespace holdfast::state {

/// Who is recorded as the author of an unlock. The caller chooses `label`, but a user's name is
/// authenticated.
inline std::string operator_label(const Tables& tables, const std::string& label) {
  if (const auth::User* const user = tables.auth.find(tables.author))
    return "user " + user->name + (label.empty() ? "" : " (" + label + ")");
  return label.empty() ? "an operator" : label;
}

inline void stop_renewals_of_evicted_holders(Tables& tables) {
  for (const lock::Change& change : tables.lock_changes) {
    if (change.type == lock::ChangeType::kUnlocked) tables.leases.stop_renewals(change.lease);
  }
}

template <>
struct OperationTraits<lock::Unlock> {
  static std::uint16_t level_of(const lock::Unlock&) { return level::kLockModes; }

  static Result<void> validate(const lock::Unlock& unlock) {
    return first_error(check_name("the lock's name", unlock.lock),
                       check_text("the operator's label", unlock.eviction.by, limits::kMaxNameBytes),
                       check_text("the reason", unlock.eviction.why, limits::kMaxNameBytes));
  }
  static void add_uses(const lock::Unlock& unlock, Uses& uses) {
    uses.names(How::kAdminister, What::kLocks, unlock.lock);
  }

  static void encode(const lock::Unlock& unlock, auto to) { write_unlock(unlock, to.initUnlock()); }
  static bool is_in(auto from) { return from.isUnlock(); }
  static Result<lock::Unlock> decode(auto from, const Blob&) {
    return read_unlock<lock::Unlock>(from.getUnlock());
  }

  static Reply apply(lock::Unlock& unlock, Tables& tables) {
    unlock.eviction.by = operator_label(tables, unlock.eviction.by);
    auto done = tables.locks.unlock(unlock, tables.moment(), tables.lock_changes);
    if (!done) return fail(std::move(done).error());
    stop_renewals_of_evicted_holders(tables);
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
