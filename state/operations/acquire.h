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
  static bool has_limits(const lock::Acquire& acquire) {
    return acquire.terms.defers_run || acquire.terms.at_most != milliseconds(0);
  }
  static std::uint16_t level_of(const lock::Acquire& acquire) {
    if (has_limits(acquire)) return level::kDeferredRuns;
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
    if (has_limits(acquire)) return write_with_limits(acquire, to.initAcquireWithLimits());
    if (acquire.terms.keep != milliseconds(0))
      return write_with_retention(acquire, to.initAcquireWithRetention());
    if (!has_extended_terms(acquire)) return write_with_terms(acquire, to.initAcquireOnTerms());
    write_extended(acquire, to.initAcquireExtended());
  }

  static bool is_in(auto from) {
    return from.isAcquire() || from.isAcquireOnTerms() || from.isAcquireExtended() ||
           from.isAcquireWithRetention() || from.isAcquireWithLimits();
  }

  static Result<lock::Acquire> decode(auto from, const Blob&) {
    auto acquire = read(from);
    if (acquire.mode > lock::Mode::kCandidate)
      return fail(Errc::kCorrupt, "a command acquires a lock in an unknown mode");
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
  static void write_with_retention(const lock::Acquire& acquire, auto out) {
    write_extended(acquire, out.initAcquire());
    out.setKeepMs(count_of(acquire.terms.keep));
  }
  static void write_with_limits(const lock::Acquire& acquire, auto out) {
    write_with_retention(acquire, out.initAcquire());
    write_limits(acquire.terms, out);
  }

  static lock::Acquire read(auto from) {
    if (from.isAcquire()) return read_acquire<lock::Acquire>(from.getAcquire());
    if (from.isAcquireOnTerms()) return read_with_terms(from.getAcquireOnTerms());
    if (from.isAcquireExtended()) return read_extended(from.getAcquireExtended());
    if (from.isAcquireWithRetention()) return read_with_retention(from.getAcquireWithRetention());
    return read_with_limits(from.getAcquireWithLimits());
  }

  static lock::Acquire read_with_limits(auto in) {
    auto acquire = read_with_retention(in.getAcquire());
    read_limits(in, acquire.terms);
    return acquire;
  }

  static lock::Acquire read_with_retention(auto in) {
    auto acquire = read_extended(in.getAcquire());
    acquire.terms.keep = time_of(in.getKeepMs());
    return acquire;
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
