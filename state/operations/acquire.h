#pragma once

#include "base/seeded_bug.h"
#include "schema/lock.h"
#include "state/operations/operation.h"

namespace holdfast::state {

template <>
struct OperationTraits<lock::Acquire> {
  static std::uint16_t level_of(const lock::Acquire&) { return level::kFirst; }

  static Result<void> validate(const lock::Acquire& acquire) {
    if (acquire.mode != lock::Mode::kExclusive) {
      return fail(Errc::kInvalidArgument, "the lock's mode is unknown");
    }
    if (acquire.wait && *acquire.wait < milliseconds::zero()) {
      return fail(Errc::kInvalidArgument, "the time to wait for a lock is negative");
    }
    return all_of(check_name("the lock's name", acquire.lock),
                  check_text("the owner's label", acquire.owner, limits::kMaxNameBytes),
                  check_lease("a lock", acquire.lease));
  }

  static void encode(const lock::Acquire& acquire, auto to) { write_acquire(acquire, to.initAcquire()); }
  static bool is_in(auto from) { return from.isAcquire(); }
  static Result<lock::Acquire> decode(auto from, const Blob&) {
    const auto in = from.getAcquire();
    if (in.getMode() != static_cast<std::uint8_t>(lock::Mode::kExclusive)) {
      return fail(Errc::kCorrupt, "a command acquires a lock in an unknown mode");
    }
    return read_acquire<lock::Acquire>(in);
  }

  static Reply apply(const lock::Acquire& acquire, Tables& tables) {
    if (!tables.leases.is_live(acquire.lease) && !HOLDFAST_SEEDED_BUG(grant_without_looking_at_the_lease))
      return no_lease(acquire.lease);
    auto acquired =
        tables.locks.acquire(acquire, tables.applied.value(), tables.moment(), tables.lock_changes);
    if (!acquired) return fail(std::move(acquired).error());
    return LockAnswer{tables.left_at(), *acquired};
  }
};

}  // namespace holdfast::state
