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

tl::unexpected<Error> quota_exceeded(const std::string& name, const state::Quota& quota, std::uint64_t used,
                                     const NamedDemand& demand) {
  return fail(Error{Errc::kDiskFull,
                    "quota \"" + name + "\" is exceeded: its scopes use " + size_text(used) + " of " +
                        size_text(quota.bytes) + ", and this write needs " + size_text(demand.bytes) +
                        " more; remove keys, instances or runs, or have an administrator raise the quota",
                    {},
                    Reason::kQuotaExceeded});
}

}  // namespace

Result<ScopeQuotas::Reservation> ScopeQuotas::admit(const state::Command& command) {
  const state::Tables& tables = machine_.tables();
  if (tables.quotas.all().empty()) return Reservation();
  std::vector<NamedDemand> demands;
  static_cast<void>(memory_demand(command, tables, &demands));
  const Write write(command.stamp.session, command.stamp.sequence);
  Growth growth;
  for (const NamedDemand& demand : demands) {
    const std::string* const name = state::find_quota(tables, demand.kind, demand.name);
    const state::Quota* const quota = name != nullptr ? tables.quotas.find(*name) : nullptr;
    if (quota == nullptr || quota->warns_only) continue;
    const auto reserved = reserved_.find(*name);
    const std::uint64_t used =
        state::used_bytes(tables, *quota) + (reserved != reserved_.end() ? reserved->second : 0);
    const std::uint64_t needed = used + (growth[*name] += demand.bytes);
    const std::uint64_t allowance =
        demand.is_claim ? std::max(quota->bytes / 10, kMinClaimAllowanceBytes) : 0;
    if (needed - std::min(needed, allowance) <= quota->bytes) continue;
    // A rejection would tell the client that its first attempt had no effect.
    const bool was_applied = machine_.remembers(command.stamp) && !HOLDFAST_SEEDED_BUG(quota_rejects_a_retry);
    if (was_applied || (write.first && writes_.contains(write))) return Reservation();
    return quota_exceeded(*name, *quota, used, demand);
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
