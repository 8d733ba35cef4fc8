#pragma once

#include <cstddef>
#include <vector>

#include "schema/lock.h"
#include "state/operations/operation.h"

namespace holdfast::state {

/// Cleans up leaked leases. The reply is Deleted, with the number of revoked leases.
///
/// The caller selected the leases from a list that may be stale, so only leases that are still empty are
/// revoked. With `force`, the others cannot be renewed. They expire later, because their clients may still be
/// working.
struct RevokeLeases {
  static constexpr std::size_t kMaxLeases = 1000;

  std::vector<LeaseId> leases;
  bool force = false;
};

/// True if the lease has no keys, instances or lock claims, and has not been used as a write session.
bool is_empty_lease(const Tables& tables, LeaseId lease);

template <>
struct OperationTraits<RevokeLeases> {
  static std::uint16_t level_of(const RevokeLeases&) { return level::kCleanup; }

  static Result<void> validate(const RevokeLeases& revoke) {
    if (revoke.leases.empty()) return fail(Errc::kInvalidArgument, "the revocation lists no lease");
    return check_count("the revocation", revoke.leases.size(), "leases", RevokeLeases::kMaxLeases);
  }

  static void add_uses(const RevokeLeases& revoke, Uses& uses) {
    if (revoke.force) return uses.cluster(How::kAdminister);
    uses.login();
    for (const LeaseId lease : revoke.leases) uses.lease(How::kWrite, lease);
  }

  static void encode(const RevokeLeases& revoke, auto to) {
    auto out = to.initRevokeLeases();
    write_leases(revoke.leases, out.initLeases(static_cast<unsigned>(revoke.leases.size())));
    out.setForce(revoke.force);
  }

  static bool is_in(auto from) { return from.isRevokeLeases(); }

  static Result<RevokeLeases> decode(auto from, const Blob&) {
    const auto in = from.getRevokeLeases();
    if (in.getLeases().size() > RevokeLeases::kMaxLeases)
      return fail(Errc::kCorrupt, "a command revokes too many leases");
    RevokeLeases revoke{{}, in.getForce()};
    for (const std::uint64_t lease : in.getLeases()) revoke.leases.emplace_back(lease);
    return revoke;
  }

  static Reply apply(const RevokeLeases& revoke, Tables& tables);
};

}  // namespace holdfast::state
