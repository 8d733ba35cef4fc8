#include "client/cpp/calls/requests.h"

#include <cstdint>
#include <string>
#include <utility>

#include "base/served_level.h"
#include "client/cpp/calls/wire.h"

namespace holdfast::sdk {

namespace {

struct Nothing {};

struct GrantResponse {
  Granted granted;
  std::uint16_t feature_level = 0;
};

/// The lease is revoked, because it could otherwise stay for a long TTL.
kj::Promise<Result<Granted>> reject_grant(Caller& caller, LeaseId lease, Instant deadline) {
  return revoke_lease(caller, lease, deadline).then([](const Result<void>&) -> Result<Granted> {
    return fail(Errc::kNotEnabled, "the cluster is below feature level " +
                                       std::to_string(kOldestServedLevel) +
                                       ", which this SDK needs; upgrade all members to 0.8.0 or later, and "
                                       "run them without --hold-feature-level");
  });
}

kj::Promise<Result<void>> without_value(kj::Promise<Result<Nothing>> promise) {
  return promise.then([](Result<Nothing> result) -> Result<void> {
    if (!result) {
      return fail(std::move(result.error()));
    }
    return {};
  });
}

}  // namespace

kj::Promise<Result<Granted>> grant_lease(Caller& caller, std::string what, milliseconds ttl, Instant deadline,
                                         session::Repeat repeat, LeaseId wanted) {
  const auto ask = [ttl, wanted](const Attempt& attempt) {
    auto request = attempt.link.leases().grantRequest();
    attempt.fill(request.initCall());
    request.setTtlMs(static_cast<std::uint64_t>(ttl.count()));
    request.setLease(wanted.value());
    return ask_for_outcome<GrantResponse>(kj::mv(request), [](schema::Leases::Granted::Reader ok) {
      return GrantResponse{{LeaseId(ok.getLease()), milliseconds(ok.getTtlMs())}, ok.getFeatureLevel()};
    });
  };
  return caller.call<GrantResponse>({std::move(what), repeat, deadline}, ask)
      .then([&caller, deadline](Result<GrantResponse> response) -> kj::Promise<Result<Granted>> {
        if (!response) return Result<Granted>(fail(std::move(response.error())));
        if (response->feature_level < kOldestServedLevel)
          return reject_grant(caller, response->granted.lease, deadline);
        return Result<Granted>(response->granted);
      });
}

kj::Promise<Result<void>> revoke_lease(Caller& caller, LeaseId lease, Instant deadline,
                                       const client::EndReason& reason) {
  return without_value(caller.call<Nothing>(
      {"revoke a lease", session::Repeat::kHarmless, deadline}, [lease, reason](const Attempt& attempt) {
        auto request = attempt.link.leases().revokeRequest();
        attempt.fill(request.initCall());
        request.setLease(lease.value());
        write_end_reason(reason, request);
        return ask_for_outcome<Nothing>(kj::mv(request), [](schema::Done::Reader) { return Nothing{}; })
            .then([repeated = attempt.repeated](Result<Nothing> result) -> Result<Nothing> {
              if (!result && repeated && result.error().code == Errc::kLeaseNotFound) {
                return Nothing{};
              }
              return result;
            });
      }));
}

kj::Promise<Result<void>> cancel_claim(Caller& caller, Claim claim, Instant deadline) {
  return without_value(caller.call<Nothing>(
      {"cancel the claim on \"" + claim.lock + "\"", session::Repeat::kHarmless, deadline},
      [claim](const Attempt& attempt) {
        auto request = attempt.link.locks().cancelRequest();
        attempt.fill(request.initCall());
        request.setLock(as_text(claim.lock));
        request.setLease(claim.lease.value());
        request.setAttempt(claim.attempt);
        request.setSequence(claim.sequence);
        return ask_for_outcome<Nothing>(kj::mv(request), [](schema::Done::Reader) { return Nothing{}; });
      }));
}

kj::Promise<Result<void>> record_run(Caller& caller, const std::string& lock, Token token, Instant deadline) {
  return without_value(caller.call<Nothing>(
      {"start the run of \"" + lock + "\"", session::Repeat::kHarmless, deadline},
      [lock, token](const Attempt& attempt) {
        auto request = attempt.link.locks().startRunRequest();
        attempt.fill(request.initCall());
        request.setLock(as_text(lock));
        request.setToken(token.value());
        return ask_for_outcome<Nothing>(kj::mv(request), [](schema::Done::Reader) { return Nothing{}; });
      }));
}

kj::Promise<Result<void>> release_claim(Caller& caller, Release release, Instant deadline,
                                        std::function<bool()> is_safe) {
  Request about{"release \"" + release.lock + "\"", session::Repeat::kHarmless, deadline, true};
  auto ask = [release, is_safe](const Attempt& attempt) {
    auto request = attempt.link.locks().releaseRequest();
    attempt.fill(request.initCall());
    request.setLock(as_text(release.lock));
    request.setToken(release.token.value());
    if (!release.successor.empty()) request.setSuccessor(as_text(release.successor));
    write_end_reason(release.reason, request);
    return ask_for_outcome<Nothing>(kj::mv(request), [](schema::Done::Reader) { return Nothing{}; })
        .then([is_safe, repeated = attempt.repeated](Result<Nothing> result) -> Result<Nothing> {
          if (result || result.error().code != Errc::kNotHolder) return result;
          // A proxy can repeat a request without the client's knowledge.
          const bool is_copy = repeated || result.error().reason == Reason::kAlreadyReleased;
          return is_copy && is_safe() ? Nothing{} : result;
        });
  };
  return without_value(caller.call<Nothing>(std::move(about), std::move(ask)));
}

kj::Promise<Result<Token>> downgrade_claim(Caller& caller, const Claim& claim, Token token,
                                           Instant deadline) {
  const auto ask = [claim, token](const Attempt& attempt) {
    auto request = attempt.link.locks().downgradeRequest();
    attempt.fill(request.initCall());
    request.setLock(as_text(claim.lock));
    request.setLease(claim.lease.value());
    request.setToken(token.value());
    return ask_for_outcome<Token>(kj::mv(request),
                                  [](schema::Locks::Grant::Reader grant) { return Token(grant.getToken()); });
  };
  return caller.call<Token>({"downgrade \"" + claim.lock + "\"", session::Repeat::kHarmless, deadline, true},
                            ask);
}

}  // namespace holdfast::sdk
