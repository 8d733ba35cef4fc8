#include "client/cpp/calls/requests.h"

#include <memory>
#include <utility>

#include "client/cpp/calls/wire.h"

namespace holdfast::sdk {

namespace {

struct Nothing {};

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
  return caller.call<Granted>({std::move(what), repeat, deadline}, [ttl, wanted](const Attempt& attempt) {
    auto request = attempt.link.leases().grantRequest();
    attempt.fill(request.initCall());
    request.setTtlMs(static_cast<std::uint64_t>(ttl.count()));
    request.setLease(wanted.value());
    return ask_for_outcome<Granted>(kj::mv(request), [](schema::Leases::Granted::Reader granted) {
      return Granted{LeaseId(granted.getLease()), milliseconds(granted.getTtlMs()),
                     granted.getFeatureLevel()};
    });
  });
}

bool rejects_reason(const Result<void>& result, const client::EndReason& reason) {
  return !result && !reason.empty() &&
         (result.error().code == Errc::kNotEnabled || result.error().code == Errc::kInvalidArgument);
}

kj::Promise<Result<void>> revoke_lease(Caller& caller, LeaseId lease, Instant deadline,
                                       const client::EndReason& reason) {
  auto revoked = without_value(caller.call<Nothing>(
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
  if (reason.empty()) return revoked;
  return revoked.then([&caller, lease, deadline, reason](Result<void> done) -> kj::Promise<Result<void>> {
    if (rejects_reason(done, reason)) return revoke_lease(caller, lease, deadline);
    return done;
  });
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
  auto released = without_value(caller.call<Nothing>(std::move(about), std::move(ask)));
  if (release.reason.empty()) return released;
  return released.then([&caller, release = std::move(release), deadline,
                        is_safe = std::move(is_safe)](Result<void> done) -> kj::Promise<Result<void>> {
    if (!rejects_reason(done, release.reason)) return done;
    return release_claim(caller, {release.lock, release.token, release.successor}, deadline, is_safe);
  });
}

kj::Promise<Result<Token>> downgrade_claim(Caller& caller, const Claim& claim, Token token,
                                           Instant deadline) {
  const auto repeated = std::make_shared<bool>(false);  // owners: the attempts and the continuation
  const auto ask = [claim, token, repeated](const Attempt& attempt) {
    *repeated = attempt.repeated;
    auto request = attempt.link.locks().downgradeRequest();
    attempt.fill(request.initCall());
    request.setLock(as_text(claim.lock));
    request.setLease(claim.lease.value());
    request.setToken(token.value());
    return ask_for_outcome<Token>(kj::mv(request),
                                  [](schema::Locks::Grant::Reader grant) { return Token(grant.getToken()); });
  };
  return caller
      .call<Token>({"downgrade \"" + claim.lock + "\"", session::Repeat::kHarmless, deadline, true}, ask)
      .then([repeated](Result<Token> shared) {
        // An earlier attempt can still arrive after the feature level has risen.
        if (!shared && shared.error().code == Errc::kNotEnabled && *repeated)
          shared.error().code = Errc::kUnknown;
        return shared;
      });
}

}  // namespace holdfast::sdk
