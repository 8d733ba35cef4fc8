#pragma once

#include <vector>

#include "base/claim_verdict.h"
#include "schema/fields.h"

/// What is told of a lease. `Record`: the call layer's, or the library's.
namespace holdfast {

template <typename Record>
void write_lease(const Record& lease, auto out) {
  out.setLease(number_of(lease.lease));
  out.setTtlMs(count_of(lease.ttl));
  out.setRemainingMs(count_of(lease.remaining));
  out.setMore(lease.more);
  out.setEmpty(lease.is_empty);
  out.setUnlocked(lease.is_unlocked);
  out.setSpare(lease.is_spare);
  if (!lease.owner.empty()) out.setOwner(as_text(lease.owner));
  if (!lease.attached.empty()) {
    write_texts(lease.attached, out.initAttached(static_cast<unsigned>(lease.attached.size())));
  }
}

template <typename Record>
Record read_lease(auto in) {
  Record lease;
  lease.lease = decltype(lease.lease){in.getLease()};
  lease.ttl = time_of(in.getTtlMs());
  lease.remaining = time_of(in.getRemainingMs());
  lease.attached = read_texts(in.getAttached());
  lease.owner = string_of(in.getOwner());
  lease.is_empty = in.getEmpty();
  lease.is_unlocked = in.getUnlocked();
  lease.is_spare = in.getSpare();
  if constexpr (requires { lease.more; }) lease.more = in.getMore();
  return lease;
}

/// `params`: those of Leases.keepAlive.
void write_renewal(const std::vector<LeaseId>& leases, const std::vector<ClaimBelief>& claims, auto params) {
  auto ids = params.initLeases(static_cast<unsigned>(leases.size()));
  for (unsigned i = 0; i < ids.size(); ++i) ids.set(i, leases[i].value());
  if (claims.empty()) return;
  auto out = params.initClaims(static_cast<unsigned>(claims.size()));
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setAttempt(claims[i].attempt);
    out[i].setToken(claims[i].token.value());
    out[i].setDowngrading(claims[i].is_downgrading);
    out[i].setFinished(claims[i].is_finished);
  }
}

ClaimVerdict read_verdict(auto in) { return {enum_of<ClaimStatus>(in.getStatus()), Token(in.getToken())}; }

}  // namespace holdfast
