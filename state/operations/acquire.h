#pragma once

#include "base/seeded_bug.h"
#include "schema/lock.h"
#include "state/operations/operation.h"

namespace holdfast::state {

template <>
struct OperationTraits<lock::Acquire> {
  static bool has_terms(const lock::Acquire& acquire) {
    return acquire.mode != lock::Mode::kExclusive || !acquire.also.empty() || acquire.terms != lock::Terms();
  }
  static std::uint16_t level_of(const lock::Acquire& acquire) {
    return has_terms(acquire) ? level::kLockModes : level::kFirst;
  }

  static Result<void> validate(const lock::Acquire& acquire);

  static void encode(const lock::Acquire& acquire, auto to) {
    if (!has_terms(acquire)) return write_acquire(acquire, to.initAcquire());
    auto out = to.initAcquireOnTerms();
    write_acquire(acquire, out.initAcquire());
    write_terms(acquire, out);
  }
  static bool is_in(auto from) { return from.isAcquire() || from.isAcquireOnTerms(); }
  static Result<lock::Acquire> decode(auto from, const Blob&) {
    auto acquire = read_acquire<lock::Acquire>(from.isAcquire() ? from.getAcquire()
                                                                : from.getAcquireOnTerms().getAcquire());
    if (acquire.mode > lock::Mode::kCandidate)
      return fail(Errc::kCorrupt, "a command acquires a lock in an unknown mode");
    if (from.isAcquireOnTerms()) read_terms(from.getAcquireOnTerms(), acquire);
    return acquire;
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
