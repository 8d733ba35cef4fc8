#pragma once

#include <vector>

#include "state/operations/operation.h"
#include "state/operations/unlock.h"

namespace holdfast::state {

/// Also ends a lock pause that is over. Proposed only by the leader.
struct TimeOutWaiters {
  std::vector<lock::OverdueWaiter> waiters;
};

template <>
struct OperationTraits<TimeOutWaiters> {
  static std::uint16_t level_of(const TimeOutWaiters&) { return level::kFirst; }

  static Result<void> validate(const TimeOutWaiters& time_out) {
    auto valid =
        check_count("the command", time_out.waiters.size(), "waiters to time out", limits::kExpiryBatch);
    for (const lock::OverdueWaiter& waiter : time_out.waiters) {
      if (valid) valid = check_name("the lock's name", waiter.lock);
    }
    return valid;
  }

  static void encode(const TimeOutWaiters& time_out, auto to) {
    auto waiters = to.initTimeOutWaiters(static_cast<unsigned>(time_out.waiters.size()));
    for (unsigned i = 0; i < waiters.size(); ++i) {
      waiters[i].setLock(as_text(time_out.waiters[i].lock));
      waiters[i].setLease(time_out.waiters[i].lease.value());
      waiters[i].setTicket(time_out.waiters[i].ticket);
    }
  }
  static bool is_in(auto from) { return from.isTimeOutWaiters(); }
  static Result<TimeOutWaiters> decode(auto from, const Blob&) {
    const auto waiters = from.getTimeOutWaiters();
    TimeOutWaiters time_out;
    time_out.waiters.reserve(waiters.size());
    for (const auto waiter : waiters) {
      time_out.waiters.push_back(
          {string_of(waiter.getLock()), LeaseId(waiter.getLease()), waiter.getTicket()});
    }
    return time_out;
  }

  static Reply apply(const TimeOutWaiters& time_out, Tables& tables) {
    tables.locks.resume_if_due(tables.moment(), tables.lock_changes);
    for (const lock::OverdueWaiter& waiter : time_out.waiters) {
      tables.locks.time_out(waiter, tables.moment(), tables.lock_changes);
    }
    stop_renewals_of_evicted_holders(tables);
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
