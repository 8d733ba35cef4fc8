#pragma once

#include "state/operations/operation.h"

namespace holdfast::state {

template <>
struct OperationTraits<lock::StartRun> {
  static std::uint16_t level_of(const lock::StartRun&) { return level::kDeferredRuns; }

  static Result<void> validate(const lock::StartRun& start) {
    return check_name("the lock's name", start.lock);
  }
  static void add_uses(const lock::StartRun& start, Uses& uses) {
    uses.names(How::kWrite, What::kLocks, start.lock);
  }

  static void encode(const lock::StartRun& start, auto to) {
    auto out = to.initStartRun();
    out.setLock(as_text(start.lock));
    out.setToken(start.token.value());
  }
  static bool is_in(auto from) { return from.isStartRun(); }
  static Result<lock::StartRun> decode(auto from, const Blob&) {
    const auto in = from.getStartRun();
    return lock::StartRun{string_of(in.getLock()), Token(in.getToken())};
  }

  static Reply apply(const lock::StartRun& start, Tables& tables) {
    auto done = tables.locks.start_run(start, tables.moment(), tables.lock_changes);
    if (!done) return fail(std::move(done).error());
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
