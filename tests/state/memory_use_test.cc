#include "state/memory_use.h"

#include <algorithm>
#include <array>
#include <functional>

#include "auth/auth_memory.h"
#include "config/key_memory.h"
#include "lock/claim_memory.h"
#include "registry/instance_memory.h"
#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"
#include "tests/state/random_commands.h"

namespace holdfast::state {
namespace {

void recount_locks(const lock::LockTable& locks, MemoryUse& use) {
  for (const auto& [name, one] : locks.all()) {
    use.locks += lock::kLockMemoryBytes;
    for (const auto& [token, holder] : one.holders) use.locks += lock::memory_bytes(name, holder);
    for (const auto& [token, holder] : one.lost) use.locks += lock::memory_bytes(name, holder);
    for (const auto& [ticket, waiter] : one.queue.waiters()) use.locks += lock::memory_bytes(name, waiter);
  }
  for (const auto& [key, run] : locks.runs().all()) use.lock_records += lock::memory_bytes(key, run);
  for (const auto& [number, holder] : locks.past().all()) use.lock_records += lock::memory_bytes(holder);
}

MemoryUse recount(const Tables& tables) {
  MemoryUse use;
  tables.config.visit_rows({}, SIZE_MAX, [&](const config::Row& row) {
    (row.now.is_put() ? use.keys : use.history) += config::memory_bytes(row.now);
    use.history += config::memory_bytes(row.history);
  });
  for (const auto& [key, instance] : tables.registry.all())
    use.services += registry::memory_bytes(key.first, instance);
  for (const auto& [key, flag] : tables.registry.marks().flags())
    use.services += registry::mark_memory_bytes(key);
  for (const auto& [key, gone] : tables.registry.marks().departures())
    use.services += registry::mark_memory_bytes(key);
  const auto add_records = [&use](const auto& table) {
    for (const auto& [key, record] : table.all()) use.services += catalog::memory_bytes(*record);
  };
  add_records(tables.catalog.rows().nodes);
  add_records(tables.catalog.rows().services);
  add_records(tables.catalog.rows().checks);
  add_records(tables.catalog.rows().sessions);
  recount_locks(tables.locks, use);
  use.leases = tables.leases.all().size() * lease::kLeaseMemoryBytes;
  use.sessions = tables.sessions.all().size() * kSessionMemoryBytes;
  for (const auto& [key, reply] : tables.sessions.outcomes()) use.sessions += outcome_memory_bytes(reply);
  for (const auto& [id, user] : tables.auth.users()) use.auth += auth::memory_bytes(user);
  for (const auto& [name, rights] : tables.auth.roles()) use.auth += auth::memory_bytes(name, rights);
  use.auth += tables.auth.tokens().size() * auth::kTokenMemoryBytes;
  return use;
}

std::uint64_t recount_scope(const Tables& tables, const Right& scope) {
  std::uint64_t sum = 0;
  const auto add = [&](Right::Kind kind, std::string_view name, std::size_t bytes) {
    if (kind == scope.kind && name >= scope.begin && (scope.end.empty() || name < scope.end)) sum += bytes;
  };
  for (const auto& [key, row] : tables.config.all())
    add(Right::Kind::kKeys, key, config::memory_bytes(row.now));
  for (const auto& [key, instance] : tables.registry.all())
    add(Right::Kind::kServices, key.first, registry::memory_bytes(key.first, instance));
  for (const auto& [key, service] : tables.catalog.rows().services.all())
    add(Right::Kind::kServices, service->name, catalog::memory_bytes(*service));
  for (const auto& [key, check] : tables.catalog.rows().checks.all()) {
    if (const auto service = tables.catalog.service({key.first, check->service_id}))
      add(Right::Kind::kServices, service->name, catalog::memory_bytes(*check));
  }
  for (const auto& [name, one] : tables.locks.all())
    add(Right::Kind::kLocks, name, lock::memory_bytes(name, one));
  for (const auto& [key, run] : tables.locks.runs().all())
    add(Right::Kind::kLocks, key.first, lock::memory_bytes(key, run));
  return sum;
}

/// Returns: the memory in the scopes of all quotas.
std::uint64_t require_exact_quotas(const Tables& tables) {
  std::uint64_t total = 0;
  for (const auto& [name, quota] : tables.quotas.all()) {
    std::uint64_t bytes = 0;
    for (const Right& scope : quota.scopes) bytes += recount_scope(tables, scope);
    REQUIRE(used_bytes(tables, quota) == bytes);
    total += bytes;
  }
  return total;
}

void require_exact_count(const Machine& machine) {
  REQUIRE(memory_use(machine.tables()) == recount(machine.tables()));
}

/// Loads the checkpoint and the index of past changes, as a member does at its start.
void check_restart(const CheckpointDisk& disk) {
  Machine loaded;
  disk.load_into(loaded);
  require_exact_count(loaded);
  loaded.keep_changes_from(loaded.first_known_change());
  for (const HistoryPack& pack : disk.packs) {
    const auto changes = list_history(encode_history(pack.changes));
    for (const config::PastChange& change : changes.value()) loaded.load_change(change);
  }
  require_exact_count(loaded);
  require_exact_quotas(loaded.tables());
}

TEST_CASE("the running totals of memory equal a recount, also after loading a checkpoint") {
  std::array<std::uint64_t, 9> seen{};
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    INFO("seed " << seed);
    ClusterOfOne cluster;
    cluster.apply(RaiseFeatureLevel{kSupportedLevel});
    Machine& machine = cluster.machine;
    CheckpointDisk disk;
    RandomCommands commands(seed, false);
    for (int i = 1; i <= 1500; ++i) {
      machine.apply(machine.applied().next(), encode(commands.next(machine)).value());
      machine.keep_changes_from(machine.first_known_change());
      machine.trim_changes(3);
      require_exact_count(machine);
      const MemoryUse use = memory_use(machine.tables());
      const std::array parts{use.keys,     use.history,      use.services,
                             use.locks,    use.lock_records, use.leases,
                             use.sessions, use.auth,         require_exact_quotas(machine.tables())};
      std::transform(parts.begin(), parts.end(), seen.begin(), seen.begin(), std::plus());
      if (i % 100 != 0) continue;
      // Only two rows are brought up to date, so loading has to replay the history.
      take_checkpoint(
          machine, disk, 2, [] {}, Machine::Walk::kLast, 2);
      check_restart(disk);
    }
  }
  for (const std::uint64_t bytes : seen) CHECK(bytes > 0);
}

TEST_CASE("deleting even the smallest key lowers the memory, and compaction frees the rest") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{kSupportedLevel});
  const auto total = [&] { return memory_use(cluster.machine.tables()).total(); };
  cluster.put("k", "");
  const std::uint64_t with_key = total();
  cluster.apply(config::Delete{config::KeyRange::one("k"), {}});
  CHECK(total() > 0);
  CHECK(total() < with_key * 2 / 3);
  cluster.machine.keep_changes_from(cluster.machine.revision().next());
  cluster.machine.trim_changes(10);
  CHECK(total() == 0);
}

}  // namespace
}  // namespace holdfast::state
