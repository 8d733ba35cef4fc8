#pragma once

#include <kj/async.h>

#include <functional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "client/cpp/calls/caller.h"
#include "holdfast/end_reason.h"

/// The calls with which the SDK looks after its own leases and claims. All of them may be repeated without
/// harm, so none needs a stamp. Thread: the I/O thread.
namespace holdfast::sdk {

struct Granted {
  LeaseId lease;
  milliseconds ttl{0};
};

/// kHarmless repeats after a lost answer: the lease that may have been granted is used by nobody and ends by
/// itself. `what` begins the message of an error. `wanted`: the lease's number; zero: any.
/// Errors: also kNotEnabled if the cluster is below kOldestServedLevel.
kj::Promise<Result<Granted>> grant_lease(Caller& caller, std::string what, milliseconds ttl, Instant deadline,
                                         session::Repeat repeat = session::Repeat::kHarmless,
                                         LeaseId wanted = {});
/// A lease that is gone when an earlier attempt may have ended it counts as revoked.
kj::Promise<Result<void>> revoke_lease(Caller& caller, LeaseId lease, Instant deadline,
                                       const client::EndReason& reason = {});
/// One claim of one lease in one lock.
struct Claim {
  std::string lock;
  LeaseId lease;
  std::uint64_t attempt = 0;
  std::uint64_t sequence = 0;
};
kj::Promise<Result<void>> cancel_claim(Caller& caller, Claim claim, Instant deadline);
/// Records the deferred run of a holder. Errors: kLockHeld if another holder has started the run; kNotHolder.
kj::Promise<Result<void>> record_run(Caller& caller, const std::string& lock, Token token, Instant deadline);
struct Release {
  std::string lock;
  Token token;
  std::string successor;  ///< of a leader; empty: the next candidate
  client::EndReason reason = {};
};
/// If a retry, or a copy that a proxy made, finds the hold gone while `is_safe` is true, an earlier attempt
/// released it, and the call succeeds. Errors: kNotHolder, kUnavailable, kUnknown.
kj::Promise<Result<void>> release_claim(Caller& caller, Release release, Instant deadline,
                                        std::function<bool()> is_safe);
/// Returns: the token of the shared hold. `token` is that of the exclusive hold.
/// Errors: kNotHolder, kUnavailable, kUnknown.
kj::Promise<Result<Token>> downgrade_claim(Caller& caller, const Claim& claim, Token token, Instant deadline);

}  // namespace holdfast::sdk
