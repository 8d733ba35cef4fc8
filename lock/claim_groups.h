#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/ids.h"

namespace holdfast::lock {

/// A number that a client puts in all its attempts, so that one watch can report all its claims. Zero: none.
using ClaimGroup = std::uint32_t;

constexpr ClaimGroup claim_group_of(std::uint64_t attempt) { return static_cast<ClaimGroup>(attempt >> 32); }

/// The leases that have claims in each group, so that listing a group need not scan the lock table.
class ClaimGroups {
 public:
  // The argument is a Holder or a Waiter.
  void add(const auto& claim) {
    if (const ClaimGroup group = claim_group_of(claim.attempt)) claims_.emplace(group, claim.lease);
  }
  void remove(const auto& claim) {
    const ClaimGroup group = claim_group_of(claim.attempt);
    if (group == 0) return;
    const auto found = claims_.find({group, claim.lease});
    INVARIANT(found != claims_.end(), "a claim is missing from its group");
    claims_.erase(found);
  }

  /// In order, without duplicates. A lease can also have claims in other groups.
  std::vector<LeaseId> leases(ClaimGroup group) const {
    std::vector<LeaseId> found;
    for (auto at = claims_.lower_bound({group, LeaseId()}); at != claims_.end() && at->first == group; ++at) {
      if (found.empty() || found.back() != at->second) found.push_back(at->second);
    }
    return found;
  }

 private:
  std::multiset<std::pair<ClaimGroup, LeaseId>> claims_;
};

}  // namespace holdfast::lock
