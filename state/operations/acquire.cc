#include "state/operations/acquire.h"

#include <set>
#include <string>
#include <string_view>

#include "base/text.h"

namespace holdfast::state {

namespace {

Result<void> check_mode(const lock::Acquire& acquire) {
  const lock::Terms& terms = acquire.terms;
  if (acquire.mode > lock::Mode::kCandidate)
    return fail(Errc::kInvalidArgument, "the lock's mode is unknown");
  if ((acquire.mode == lock::Mode::kPermit) != (terms.permits != 0)) {
    return fail(Errc::kInvalidArgument,
                "permit mode needs a number of permits, and other modes do not accept one");
  }
  if (acquire.mode != lock::Mode::kCandidate) {
    return terms.value.empty() ? Result<void>()
                               : fail(Errc::kInvalidArgument, "only an election candidate can have a value");
  }
  if (!acquire.also.empty() || !terms.once.empty() || terms.at_least != milliseconds::zero()) {
    return fail(Errc::kInvalidArgument,
                "an election candidate cannot request further locks, a run-once name or a minimum hold time");
  }
  return check_text("the candidate's value", terms.value, lock::kMaxValueBytes);
}

Result<void> check_other_locks(const lock::Acquire& acquire) {
  Result<void> valid =
      check_count("the lock request", acquire.also.size() + 1, "locks", lock::kMostLocksOfClaim);
  std::set<std::string_view> names{acquire.lock};
  for (const std::string& name : acquire.also) {
    if (valid) valid = check_name("the name of an additional lock", name);
    if (valid && !names.insert(name).second) {
      valid = fail(Errc::kInvalidArgument, "lock \"" + name + "\" is listed twice in one request");
    }
  }
  return valid;
}

Result<void> check_terms(const lock::Acquire& acquire) {
  const lock::Terms& terms = acquire.terms;
  if (terms.delay < milliseconds::zero()) return fail(Errc::kInvalidArgument, "the lock's delay is negative");
  if (terms.delay > lock::kLongestDelay) {
    return fail(Errc::kLimitExceeded, "a lock's delay is at most " + duration_text(lock::kLongestDelay) +
                                          ", not " + duration_text(terms.delay));
  }
  if (terms.at_least < milliseconds::zero())
    return fail(Errc::kInvalidArgument, "the minimum hold time is negative");
  if (terms.at_least > limits::kMaxLeaseTtl) {
    return fail(Errc::kLimitExceeded, "the minimum hold time is at most " +
                                          duration_text(limits::kMaxLeaseTtl) + ", not " +
                                          duration_text(terms.at_least));
  }
  return all_of(
      check_mode(acquire), check_other_locks(acquire),
      check_text("the name of the run", terms.once, limits::kMaxNameBytes),
      check_count("the lock request", terms.around.size(), "enclosing leases", lock::kMostLeasesAround),
      check_count("the lock request", terms.inside.size(), "outer leases", lock::kMostLeasesAround));
}

}  // namespace

Result<void> OperationTraits<lock::Acquire>::validate(const lock::Acquire& acquire) {
  if (acquire.wait && *acquire.wait < milliseconds::zero()) {
    return fail(Errc::kInvalidArgument, "the time to wait for a lock is negative");
  }
  return all_of(check_name("the lock's name", acquire.lock),
                check_text("the owner's label", acquire.owner, limits::kMaxNameBytes),
                check_lease("a lock", acquire.lease),
                has_terms(acquire) ? check_terms(acquire) : Result<void>());
}

}  // namespace holdfast::state
