#pragma once

#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

struct CancelAcquire {
  std::string lock;
  LeaseId lease;
  std::uint64_t attempt = 0;
  std::uint64_t sequence = 0;  ///< of the acquire, which is then rejected if it arrives later
};

template <>
struct OperationTraits<CancelAcquire> {
  static std::uint16_t level_of(const CancelAcquire&) { return level::kFirst; }

  static Result<void> validate(const CancelAcquire& cancel) {
    return first_error(check_name("the lock's name", cancel.lock),
                       check_lease("a cancellation", cancel.lease));
  }
  static void add_uses(const CancelAcquire& cancel, Uses& uses) {
    uses.names(How::kWrite, What::kLocks, cancel.lock);
    if (cancel.sequence != 0) uses.attach(cancel.lease);
  }

  static void encode(const CancelAcquire& cancel, auto to) {
    auto out = to.initCancelAcquire();
    out.setLock(as_text(cancel.lock));
    out.setLease(cancel.lease.value());
    out.setAttempt(cancel.attempt);
  }
  static bool is_in(auto from) { return from.isCancelAcquire(); }
  static Result<CancelAcquire> decode(auto from, const Blob&) {
    const auto in = from.getCancelAcquire();
    return CancelAcquire{string_of(in.getLock()), LeaseId(in.getLease()), in.getAttempt()};
  }

  static Reply apply(const CancelAcquire& cancel, Tables& tables) {
    tables.leases.advance(cancel.lease, cancel.sequence);
    tables.locks.cancel(cancel.lock, cancel.lease, cancel.attempt, tables.moment(), tables.lock_changes);
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
