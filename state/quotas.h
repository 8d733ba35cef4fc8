#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/right.h"

/// Memory quotas on ranges of names. Only the definitions are replicated. Each member derives the use from
/// its tables, and only the leader enforces a quota: node/memory/scope_quotas.h.
namespace holdfast::state {

struct Tables;

constexpr std::size_t kMaxQuotas = 1000;
constexpr std::size_t kMaxQuotaScopes = 16;

struct Quota {
  std::vector<Right> scopes;  ///< only their kinds and ranges count
  std::uint64_t bytes = 0;
  bool warns_only = false;

  friend bool operator==(const Quota&, const Quota&) = default;
};

/// Errors: kInvalidArgument, kLimitExceeded.
Result<void> check_quota(const Quota& quota);

/// Creates or replaces the quota, and scans its scopes. Requires: check_quota() succeeds.
/// Errors: kInvalidArgument if a scope overlaps another quota; kLimitExceeded.
Result<void> set_quota(Tables& tables, const std::string& name, const Quota& quota);
/// Errors: kKeyNotFound.
Result<void> remove_quota(Tables& tables, const std::string& name);
/// Scans the scopes of all quotas, after the tables were loaded. Errors: kCorrupt.
Result<void> measure_quotas(Tables& tables);

/// The name of the quota to which a key, a service or a lock is charged. Null if there is none.
const std::string* find_quota(const Tables& tables, Right::Kind kind, std::string_view name);
/// The estimated memory of the keys, instances, lock claims and runs in the scopes of an existing quota.
std::uint64_t used_bytes(const Tables& tables, const Quota& quota);

}  // namespace holdfast::state
