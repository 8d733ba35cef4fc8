#include "state/quotas.h"

#include "config/key_memory.h"
#include "lock/claim_memory.h"
#include "registry/instance_memory.h"
#include "state/operations/change_auth.h"
#include "state/tables.h"

namespace holdfast::state {

namespace {

bool is_before_end(const std::string& name, const Right& scope) {
  return scope.end.empty() || name < scope.end;
}

bool overlap(const Right& one, const Right& other) {
  return one.kind == other.kind && is_before_end(one.begin, other) && is_before_end(other.begin, one);
}

std::string text_of_scope(const Right& scope) { return scope_text(scope.kind, scope.begin, scope.end); }

/// `AnyTables`: Tables, or const Tables.
template <typename AnyTables>
auto& meter_of(AnyTables& tables, Right::Kind kind) {
  if (kind == Right::Kind::kKeys) return tables.config.meter();
  return kind == Right::Kind::kServices ? tables.registry.meter() : tables.locks.meter();
}

/// Consul's records and the runs have their own meters, with the same ranges as the services and the locks.
/// Returns: null for keys.
template <typename AnyTables>
auto* second_meter_of(AnyTables& tables, Right::Kind kind) {
  auto* const meter = kind == Right::Kind::kServices ? &tables.catalog.meter() : &tables.locks.runs().meter();
  return kind == Right::Kind::kKeys ? nullptr : meter;
}

/// For a table whose keys are pairs that start with the name.
template <typename Table>
std::size_t sum_by_name(const Table& table, const Right& scope, const auto& bytes_of) {
  std::size_t bytes = 0;
  for (auto row = table.lower_bound(typename Table::key_type(scope.begin, ""));
       row != table.end() && is_before_end(row->first.first, scope); ++row)
    bytes += bytes_of(row->first, row->second);
  return bytes;
}

std::size_t scan_scope(const Tables& tables, const Right& scope) {
  std::size_t bytes = 0;
  if (scope.kind == Right::Kind::kKeys) {
    const auto [first, last] = tables.config.range({scope.begin, scope.end});
    for (auto row = first; row != last; ++row) bytes += config::memory_bytes(row->second.now);
  } else if (scope.kind == Right::Kind::kServices) {
    bytes = sum_by_name(tables.registry.all(), scope, [](const auto& key, const auto& instance) {
      return registry::memory_bytes(key.first, instance);
    });
  } else {
    const lock::LockTable::Table& locks = tables.locks.all();
    for (auto row = locks.lower_bound(scope.begin); row != locks.end() && is_before_end(row->first, scope);
         ++row)
      bytes += lock::memory_bytes(row->first, row->second);
  }
  return bytes;
}

std::size_t scan_second_meter(const Tables& tables, const Right& scope) {
  if (scope.kind == Right::Kind::kLocks) {
    return sum_by_name(tables.locks.runs().all(), scope,
                       [](const auto& key, const auto& run) { return lock::memory_bytes(key, run); });
  }
  std::size_t bytes = 0;
  for (const auto& [key, service] : tables.catalog.rows().services.all()) {
    if (service->name >= scope.begin && is_before_end(service->name, scope))
      bytes += tables.catalog.service_bytes(key);
  }
  return bytes;
}

void track_scopes(Tables& tables, const std::string& name, const Quota& quota) {
  for (const Right& scope : quota.scopes) {
    meter_of(tables, scope.kind).track(scope.begin, {scope.end, name, scan_scope(tables, scope)});
    if (MemoryMeter* const second = second_meter_of(tables, scope.kind))
      second->track(scope.begin, {scope.end, name, scan_second_meter(tables, scope)});
  }
}

void untrack_scopes(Tables& tables, const Quota& quota) {
  for (const Right& scope : quota.scopes) {
    meter_of(tables, scope.kind).untrack(scope.begin);
    if (MemoryMeter* const second = second_meter_of(tables, scope.kind)) second->untrack(scope.begin);
  }
}

Result<void> check_other_quotas(const Tables& tables, const std::string& name, const Quota& quota) {
  for (const auto& [other_name, other] : tables.quotas.all()) {
    if (other_name == name) continue;
    for (const Right& scope : quota.scopes) {
      for (const Right& taken : other.scopes) {
        if (!overlap(scope, taken)) continue;
        return fail(Errc::kInvalidArgument, text_of_scope(scope) + " overlaps " + text_of_scope(taken) +
                                                " of quota \"" + other_name +
                                                "\"; a name can be charged to only one quota");
      }
    }
  }
  return {};
}

}  // namespace

Result<void> check_quota(const Quota& quota) {
  if (quota.bytes == 0) return fail(Errc::kInvalidArgument, "a quota must allow at least 1 byte");
  if (quota.scopes.empty()) return fail(Errc::kInvalidArgument, "a quota needs a scope, such as keys:shop/");
  if (auto few = check_count("the quota", quota.scopes.size(), "scopes", kMaxQuotaScopes); !few) return few;
  for (auto scope = quota.scopes.begin(); scope != quota.scopes.end(); ++scope) {
    if (scope->kind >= Right::Kind::kCluster)
      return fail(Errc::kInvalidArgument, "the scope of a quota must consist of keys, services or locks");
    if (!is_before_end(scope->begin, *scope))
      return fail(Errc::kInvalidArgument, "the end of a scope must be after its start");
    if (auto valid = check_right(*scope); !valid) return valid;
    for (auto earlier = quota.scopes.begin(); earlier != scope; ++earlier) {
      if (!overlap(*earlier, *scope)) continue;
      return fail(Errc::kInvalidArgument, text_of_scope(*scope) + " overlaps " + text_of_scope(*earlier) +
                                              "; remove one of these scopes");
    }
  }
  return {};
}

Result<void> set_quota(Tables& tables, const std::string& name, const Quota& quota) {
  const Quota* const old = tables.quotas.find(name);
  if (old == nullptr) {
    if (auto few = check_count("the cluster", tables.quotas.all().size() + 1, "quotas", kMaxQuotas); !few)
      return few;
  }
  if (old == nullptr || old->scopes != quota.scopes) {
    if (auto separate = check_other_quotas(tables, name, quota); !separate) return separate;
    if (old != nullptr) untrack_scopes(tables, *old);
    track_scopes(tables, name, quota);
  }
  tables.quotas.put(name, quota);
  return {};
}

Result<void> remove_quota(Tables& tables, const std::string& name) {
  const Quota* const quota = tables.quotas.find(name);
  if (quota == nullptr)
    return fail(Errc::kKeyNotFound,
                "quota \"" + name + "\" does not exist; \"holdfast quota list\" shows the quotas");
  untrack_scopes(tables, *quota);
  tables.quotas.erase(name);
  return {};
}

Result<void> measure_quotas(Tables& tables) {
  for (const auto& [name, quota] : tables.quotas.all()) {
    if (!check_quota(quota)) return fail(Errc::kCorrupt, "the checkpoint's table quotas has an invalid row");
    track_scopes(tables, name, quota);
  }
  return {};
}

const std::string* find_quota(const Tables& tables, Right::Kind kind, std::string_view name) {
  const MemoryMeter::Range* const range = meter_of(tables, kind).find(name);
  return range != nullptr ? &range->quota : nullptr;
}

std::uint64_t used_bytes(const Tables& tables, const Quota& quota) {
  std::uint64_t bytes = 0;
  for (const Right& scope : quota.scopes) {
    bytes += meter_of(tables, scope.kind).find(scope.begin)->bytes;
    if (const MemoryMeter* const second = second_meter_of(tables, scope.kind))
      bytes += second->find(scope.begin)->bytes;
  }
  return bytes;
}

}  // namespace holdfast::state
