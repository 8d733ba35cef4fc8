#include "state/operations/acquire.h"

#include <set>
#include <string>
#include <string_view>

#include "base/seeded_bug.h"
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
  if (!acquire.also.empty() || !terms.once.empty() || terms.at_least != milliseconds::zero() ||
      terms.at_most != milliseconds::zero()) {
    return fail(Errc::kInvalidArgument,
                "an election candidate cannot request further locks, a run-once name or a "
                "minimum or maximum hold time");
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

Result<void> check_retention(const lock::Terms& terms) {
  if (terms.keep == milliseconds(0)) return {};
  if (terms.once.empty())
    return fail(Errc::kInvalidArgument, "only a request that names a run can set how long the run is kept");
  if (terms.keep >= std::chrono::seconds(1) && terms.keep <= lock::Runs::kKept) return {};
  return fail(Errc::kInvalidArgument,
              "a run can be kept for 1s to 30 days, not " + duration_text(terms.keep));
}

Result<void> check_maximum_hold(const lock::Terms& terms) {
  if (terms.at_most == milliseconds(0)) return {};
  if (terms.at_most < milliseconds(0) || terms.at_most > limits::kMaxLeaseTtl) {
    return fail(Errc::kInvalidArgument, "the maximum hold time must be between 1ms and " +
                                            duration_text(limits::kMaxLeaseTtl) + ", or 0 for no limit");
  }
  if (terms.at_most >= terms.at_least) return {};
  return fail(Errc::kInvalidArgument, "the maximum hold time of " + duration_text(terms.at_most) +
                                          " is shorter than the minimum hold time of " +
                                          duration_text(terms.at_least));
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
  if (terms.defers_run && terms.once.empty())
    return fail(Errc::kInvalidArgument, "only a request that names a run can defer the run");
  return first_error(
      check_mode(acquire), check_other_locks(acquire), check_retention(terms), check_maximum_hold(terms),
      check_text("the name of the run", terms.once, limits::kMaxNameBytes),
      check_count("the lock request", terms.around.size(), "enclosing leases", lock::kMostLeasesAround),
      check_count("the lock request", terms.inside.size(), "outer leases", lock::kMostLeasesAround));
}

/// An ordered lease serves one claim at a time, so its client has finished with the older claims. A restore
/// can bring such a claim back, and the new request must not inherit its token or its place.
Result<void> cancel_older_claims(LeaseId lease, Tables& tables) {
  if (tables.leases.find(lease)->is_unlocked) return unlocked_lease();
  const auto* const claims = tables.locks.attached_to(lease);
  if (claims == nullptr || HOLDFAST_SEEDED_BUG(new_acquisition_keeps_older_claims)) return {};
  if (claims->size() > lock::kMostLocksOfClaim) {
    return fail(Errc::kInvalidArgument,
                "a lease with sequence numbers serves one lock request at a time, but "
                "this lease has claims on " +
                    std::to_string(claims->size()) + " locks; use a new lease");
  }
  tables.locks.cancel_all(lease, tables.moment(), tables.lock_changes);
  return {};
}

}  // namespace

Result<void> OperationTraits<lock::Acquire>::validate(const lock::Acquire& acquire) {
  if (acquire.wait && *acquire.wait < milliseconds::zero()) {
    return fail(Errc::kInvalidArgument, "the time to wait for a lock is negative");
  }
  return first_error(check_name("the lock's name", acquire.lock),
                     check_text("the owner's label", acquire.owner, limits::kMaxNameBytes),
                     check_lease("a lock", acquire.lease),
                     has_terms(acquire) ? check_terms(acquire) : Result<void>());
}

Reply OperationTraits<lock::Acquire>::apply(lock::Acquire& acquire, Tables& tables) {
  const lease::Lease* const own = tables.leases.find(acquire.lease);
  if (own == nullptr || own->ending) {
    if (!HOLDFAST_SEEDED_BUG(grant_without_looking_at_the_lease)) return no_lease(acquire.lease);
  } else if (tables.feature_level >= level::kLockPause) {
    tables.lock_ttl.add(lock::later(own->ttl, acquire.terms.delay), tables.time);
  }
  // Lease IDs are public, so naming another user's lease must give no advantage.
  std::erase_if(acquire.terms.inside, [&tables](LeaseId outer) {
    if (!tables.leases.is_live(outer)) return true;
    return tables.auth.mode() == auth::Mode::kOn && tables.leases.find(outer)->owner != tables.author;
  });
  // The sequence number must stay unused, or the retry would be a repetition and find the lock busy.
  if (tables.locks.paused_until() && !HOLDFAST_SEEDED_BUG(paused_try_uses_its_sequence)) {
    if (auto known = tables.locks.check_during_pause(acquire, tables.time); !known)
      return fail(std::move(known).error());
  }
  const lease::Order order = tables.leases.advance(acquire.lease, acquire.sequence);
  if (order == lease::Order::kOutdated && !HOLDFAST_SEEDED_BUG(outdated_acquire_is_applied))
    return outdated_request(acquire.lease, acquire.sequence);
  if (order == lease::Order::kNew) {
    if (auto done = cancel_older_claims(acquire.lease, tables); !done) return fail(std::move(done).error());
  }
  auto acquired =
      order == lease::Order::kRepeated && !HOLDFAST_SEEDED_BUG(repeated_acquire_claims_again)
          ? tables.locks.repeat(acquire, tables.moment(), tables.lock_changes)
          : tables.locks.acquire(acquire, tables.applied.value(), tables.moment(), tables.lock_changes);
  if (!acquired) return fail(std::move(acquired).error());
  return LockAnswer{tables.left_at(), *acquired};
}

}  // namespace holdfast::state
