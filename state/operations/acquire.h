#pragma once

#include "schema/lock.h"
#include "state/operations/operation.h"

namespace holdfast::state {

template <>
struct OperationTraits<lock::Acquire> {
  static bool has_terms(const lock::Acquire& acquire) {
    return acquire.mode != lock::Mode::kExclusive || !acquire.also.empty() || acquire.terms != lock::Terms();
  }
  static bool has_extended_terms(const lock::Acquire& acquire) {
    return !acquire.terms.inside.empty() || acquire.terms.at_least != milliseconds(0);
  }
  static std::uint16_t level_of(const lock::Acquire& acquire) {
    if (acquire.terms.keep != milliseconds(0)) return level::kCleanup;
    if (has_extended_terms(acquire)) return level::kLockNesting;
    return has_terms(acquire) ? level::kLockModes : level::kFirst;
  }

  static Result<void> validate(const lock::Acquire& acquire);
  static void add_uses(const lock::Acquire& acquire, Uses& uses) {
    uses.names(How::kWrite, What::kLocks, acquire.lock);
    for (const std::string& other : acquire.also) uses.names(How::kWrite, What::kLocks, other);
    uses.attach(acquire.lease);
  }

  static void encode(const lock::Acquire& acquire, auto to) {
    if (!has_terms(acquire)) return write_acquire(acquire, to.initAcquire());
    if (acquire.terms.keep != milliseconds(0)) {
      auto out = to.initAcquireWithRetention();
      write_extended(acquire, out.initAcquire());
      return out.setKeepMs(count_of(acquire.terms.keep));
    }
    if (!has_extended_terms(acquire)) return write_with_terms(acquire, to.initAcquireOnTerms());
    write_extended(acquire, to.initAcquireExtended());
  }

  static bool is_in(auto from) {
    return from.isAcquire() || from.isAcquireOnTerms() || from.isAcquireExtended() ||
           from.isAcquireWithRetention();
  }

  static Result<lock::Acquire> decode(auto from, const Blob&) {
    auto acquire =
        from.isAcquire() ? read_acquire<lock::Acquire>(from.getAcquire())
        : from.isAcquireOnTerms()
            ? read_with_terms(from.getAcquireOnTerms())
            : read_extended(from.isAcquireExtended() ? from.getAcquireExtended()
                                                     : from.getAcquireWithRetention().getAcquire());
    if (acquire.mode > lock::Mode::kCandidate)
      return fail(Errc::kCorrupt, "a command acquires a lock in an unknown mode");
    if (from.isAcquireWithRetention())
      acquire.terms.keep = time_of(from.getAcquireWithRetention().getKeepMs());
    return acquire;
  }

  static Reply apply(lock::Acquire& acquire, Tables& tables);

 private:
  static void write_with_terms(const lock::Acquire& acquire, auto out) {
    write_acquire(acquire, out.initAcquire());
    write_terms(acquire, out);
  }
  static void write_extended(const lock::Acquire& acquire, auto out) {
    write_with_terms(acquire, out.initTerms());
    write_extended_terms(acquire.terms, out);
  }

  static lock::Acquire read_extended(auto in) {
    auto acquire = read_with_terms(in.getTerms());
    read_extended_terms(in, acquire.terms);
    return acquire;
  }

  static lock::Acquire read_with_terms(auto in) {
    auto acquire = read_acquire<lock::Acquire>(in.getAcquire());
    read_terms(in, acquire);
    return acquire;
  }
};

}  // namespace holdfast::state
