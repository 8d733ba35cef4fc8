#pragma once

#include <string>

#include "schema/lock.h"
#include "state/operations/operation.h"

namespace holdfast::state {

struct ReleaseLock {
  std::string lock;
  Token token;
  std::string successor = {};  ///< of a leader: the owner or value of a waiting candidate
  EndReason reason = {};
};

template <>
struct OperationTraits<ReleaseLock> {
  static std::uint16_t level_of(const ReleaseLock& release) {
    return release.successor.empty() ? level::kFirst : level::kLockModes;
  }

  static Result<void> validate(const ReleaseLock& release) {
    return first_error(check_name("the lock's name", release.lock),
                       check_text("the successor's name", release.successor, lock::kMaxValueBytes));
  }
  static void add_uses(const ReleaseLock& release, Uses& uses) {
    uses.names(How::kWrite, What::kLocks, release.lock);
  }

  static void encode(const ReleaseLock& release, auto to) {
    if (!release.successor.empty()) return write_succession(release, to.initHandOver());
    auto out = to.initReleaseLock();
    out.setLock(as_text(release.lock));
    out.setToken(release.token.value());
  }
  static bool is_in(auto from) { return from.isReleaseLock() || from.isHandOver(); }
  static Result<ReleaseLock> decode(auto from, const Blob&) {
    if (from.isHandOver()) return read_succession<ReleaseLock>(from.getHandOver());
    const auto in = from.getReleaseLock();
    return ReleaseLock{string_of(in.getLock()), Token(in.getToken())};
  }

  static Reply apply(const ReleaseLock& release, Tables& tables) {
    tables.set_reason(release.reason);
    auto done = tables.locks.release(release.lock, release.token, tables.moment(), tables.lock_changes,
                                     release.successor);
    if (!done) return fail(std::move(done).error());
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
