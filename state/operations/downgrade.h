#pragma once

#include "schema/lock.h"
#include "state/operations/operation.h"

namespace holdfast::state {

template <>
struct OperationTraits<lock::Downgrade> {
  static std::uint16_t level_of(const lock::Downgrade&) { return level::kLockNesting; }

  static Result<void> validate(const lock::Downgrade& downgrade) {
    return first_error(check_name("the lock's name", downgrade.lock),
                       check_lease("a downgrade", downgrade.lease));
  }
  static void add_uses(const lock::Downgrade& downgrade, Uses& uses) {
    uses.names(How::kWrite, What::kLocks, downgrade.lock);
  }

  static void encode(const lock::Downgrade& downgrade, auto to) {
    write_downgrade(downgrade, to.initDowngrade());
  }
  static bool is_in(auto from) { return from.isDowngrade(); }
  static Result<lock::Downgrade> decode(auto from, const Blob&) {
    return read_downgrade<lock::Downgrade>(from.getDowngrade());
  }

  static Reply apply(const lock::Downgrade& downgrade, Tables& tables) {
    auto token = tables.locks.downgrade(downgrade, tables.moment(), tables.lock_changes);
    if (!token) return fail(std::move(token).error());
    return LockAnswer{tables.left_at(), {*token}};
  }
};

}  // namespace holdfast::state
