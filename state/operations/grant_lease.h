#pragma once

#include "state/operations/operation.h"

namespace holdfast::state {

struct GrantLease {
  milliseconds ttl{0};
  LeaseId id = {};  ///< that it is to have; zero: the machine gives it one that no lease had before
};

template <>
struct OperationTraits<GrantLease> {
  static constexpr milliseconds kMaxTtlOfFirstRelease = std::chrono::hours(24 * 365);

  static std::uint16_t level_of(const GrantLease& grant) {
    return grant.id || grant.ttl > kMaxTtlOfFirstRelease ? level::kSecondRelease : level::kFirst;
  }

  static Result<void> validate(const GrantLease& grant) {
    if (grant.ttl >= limits::kMinLeaseTtl && grant.ttl <= limits::kMaxLeaseTtl) return {};
    const auto most = std::chrono::duration_cast<std::chrono::hours>(limits::kMaxLeaseTtl);
    return fail(Errc::kInvalidArgument,
                "a lease's TTL must be between " + std::to_string(limits::kMinLeaseTtl.count()) + "ms and " +
                    std::to_string(most.count()) + "h, not " + std::to_string(grant.ttl.count()) + "ms");
  }
  static void add_uses(const GrantLease&, Uses& uses) { uses.login(); }

  static void encode(const GrantLease& grant, auto to) {
    auto out = to.initGrantLease();
    out.setTtlMs(count_of(grant.ttl));
    out.setLease(grant.id.value());
  }
  static bool is_in(auto from) { return from.isGrantLease(); }
  static Result<GrantLease> decode(auto from, const Blob&) {
    const auto in = from.getGrantLease();
    return GrantLease{time_of(in.getTtlMs()), LeaseId(in.getLease())};
  }

  static Reply apply(const GrantLease& grant, Tables& tables) {
    if (tables.leases.find(grant.id)) return lease_exists(grant.id);
    const LeaseId id = grant.id ? grant.id : tables.new_lease_id();
    tables.leases.grant(id, grant.ttl, bool(grant.id),
                        tables.auth.mode() == auth::Mode::kOff ? UserId() : tables.author);
    return LeaseGranted{id, grant.ttl, level_for_leases(tables.feature_level)};
  }
};

}  // namespace holdfast::state
