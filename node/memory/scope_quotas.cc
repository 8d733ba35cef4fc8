#include "node/memory/scope_quotas.h"

#include <algorithm>
#include <vector>

#include "base/limits.h"
#include "base/seeded_bug.h"
#include "base/text.h"
#include "node/memory/memory_demand.h"

namespace holdfast::node {

namespace {

constexpr std::uint64_t kMinClaimAllowanceBytes = 256 * limits::kKiB;

std::unexpected<Error> quota_exceeded(const std::string& name, const state::Quota& quota, std::uint64_t used,
                                      std::int64_t earlier, std::int64_t needed) {
  const std::string forecast =
      earlier != 0 ? ", would use " + size_text(grown_by(used, earlier)) + " after the earlier writes" : "";
  return fail(Error{Errc::kDiskFull,
                    "quota \"" + name + "\" is exceeded: its scopes use " + size_text(used) + " of " +
                        size_text(quota.bytes) + forecast + ", and this write needs " +
                        size_text(static_cast<std::uint64_t>(needed)) +
                        " more; remove keys, instances or runs, or have an administrator raise the quota",
                    {},
                    Reason::kQuotaExceeded});
}

struct QuotaDemand {
  const std::string& quota;
  std::int64_t bytes;  ///< positive
  bool is_claim;
};

std::vector<QuotaDemand> quota_demands(const state::Command& command, const state::Tables& tables,
                                       const Credits& credits) {
  std::vector<NamedDemand> named;
  static_cast<void>(memory_demand(command, tables, credits, &named));
  std::vector<QuotaDemand> demands;
  for (const NamedDemand& demand : named) {
    if (const std::string* const quota = state::find_quota(tables, demand.kind, demand.name))
      demands.push_back({*quota, static_cast<std::int64_t>(demand.bytes), demand.is_claim});
  }
  return demands;
}

std::vector<QuotaDemand> quota_demands(const NetEffect& effect) {
  std::vector<QuotaDemand> demands;
  for (const auto& [quota, bytes] : effect.growth) {
    if (quota != kWholeState && bytes > 0) demands.push_back({quota, bytes, effect.is_claim});
  }
  return demands;
}

}  // namespace

Result<ScopeQuotas::Reservation> ScopeQuotas::admit(const state::Command& command, const NetEffect* net,
                                                    const Growth* assumed) {
  const state::Tables& tables = machine_.tables();
  if (tables.quotas.all().empty()) return Reservation();
  const Write write(command.stamp.session, command.stamp.sequence);
  Growth growth;
  for (const QuotaDemand& demand :
       net != nullptr ? quota_demands(*net) : quota_demands(command, tables, credits_)) {
    const std::string& name = demand.quota;
    const state::Quota* const quota = tables.quotas.find(name);
    if (quota == nullptr || quota->warns_only) continue;
    const std::int64_t pending =
        growth_of(reserved_, name) + (assumed != nullptr ? growth_of(*assumed, name) : 0);
    const std::uint64_t used = state::used_bytes(tables, *quota);
    const std::uint64_t needed = grown_by(grown_by(used, pending), growth[name] += demand.bytes);
    const std::uint64_t allowance =
        demand.is_claim ? std::max(quota->bytes / 10, kMinClaimAllowanceBytes) : 0;
    const bool fits = needed - std::min(needed, allowance) <= quota->bytes;
    if (fits && (demand.is_claim || grown_by(needed, credits_.owed_bytes(name)) <= quota->bytes)) continue;
    // A rejection would tell the client that its first attempt had no effect.
    const bool was_applied = machine_.remembers(command.stamp) && !HOLDFAST_SEEDED_BUG(quota_rejects_a_retry);
    if (was_applied || (write.first && writes_.contains(write))) return Reservation();
    if (fits) return fail(awaits_transaction("quota \"" + name + "\""));
    return quota_exceeded(name, *quota, used, pending, growth[name]);
  }
  return growth.empty() ? Reservation() : reserve(std::move(growth), write);
}

ScopeQuotas::Reservation ScopeQuotas::reserve(Growth growth, Write write) {
  for (const auto& [name, bytes] : growth) reserved_[name] += bytes;
  return {this, [this, growth = std::move(growth), place = writes_.insert(write)](void*) {
            writes_.erase(place);
            for (const auto& [name, bytes] : growth) {
              if ((reserved_.at(name) -= bytes) == 0) reserved_.erase(name);
            }
          }};
}

}  // namespace holdfast::node
