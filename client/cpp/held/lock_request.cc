#include "client/cpp/held/lock_request.h"

#include <algorithm>
#include <utility>

#include "client/cpp/calls/wire.h"
#include "schema/lock.h"

namespace holdfast::sdk {

namespace {

constexpr std::size_t kMaxOwnLeases = 16;

/// As write_lock_request() takes it.
struct AcquireRecord {
  struct Terms {
    std::uint32_t permits;
    milliseconds delay;
    std::string once;
    std::string value;
    std::vector<LeaseId> around;
    std::vector<LeaseId> inside;
    milliseconds at_least;
    milliseconds keep;
    bool defers_run;
    milliseconds at_most;
  };

  std::string lock;
  LeaseId lease;
  schema::Locks::Mode mode;
  std::string owner;
  bool queue;
  std::optional<milliseconds> wait;
  std::uint64_t attempt;
  std::vector<std::string> also;
  Terms terms;
  std::uint64_t sequence;
};

schema::Locks::Mode mode_of(const LockWish& request) {
  using Mode = schema::Locks::Mode;
  if (request.value) return Mode::CANDIDATE;
  if (request.options.permits != 0) return Mode::PERMIT;
  return request.options.shared ? Mode::SHARED : Mode::EXCLUSIVE;
}

}  // namespace

HeldLocks::Claim LockWish::claim() const {
  HeldLocks::Claim made{thread, options.also, {}, outer};
  made.locks.push_back(name);
  return made;
}

LockWish with_own_leases(LockWish request, const HeldLocks& held) {
  const HeldLocks::Claim claim = request.claim();
  for (const LeaseId lease : held.enclosing(claim, kMaxOwnLeases)) {
    // The lease of a nested guard is already among the outer leases.
    if (std::find(request.inside.begin(), request.inside.end(), lease) == request.inside.end())
      request.inside.push_back(lease);
  }
  if (!request.options.queue) {
    request.around.clear();
    return request;
  }
  for (const LeaseId lease : held.around(claim, kMaxOwnLeases)) request.around.push_back(lease);
  return request;
}

Exchange<LockGrant> ask_for_lock(const Attempt& attempt, const LockWish& request, const Claim& claim,
                                 std::optional<milliseconds> wait, bool defers_run) {
  const client::LockOptions& options = request.options;
  auto message = attempt.link.locks().acquireRequest();
  attempt.fill(message.initCall());
  const AcquireRecord record{
      request.name,
      claim.lease,
      mode_of(request),
      options.owner,
      options.queue,
      wait,
      claim.attempt,
      options.also,
      {options.permits, options.lock_delay, options.once, request.value.value_or(""), request.around,
       request.inside, options.at_least, options.keep, defers_run, options.at_most},
      claim.sequence};
  write_lock_request(record, message.initAcquire());
  return ask_for_outcome<LockGrant>(kj::mv(message), [](schema::Locks::Grant::Reader grant) {
    return LockGrant{Token(grant.getToken()), LeaseId(grant.getOuterLease()), grant.getRunStarted()};
  });
}

}  // namespace holdfast::sdk
