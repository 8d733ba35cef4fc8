#include "state/memory_use.h"

namespace holdfast::state {

MemoryUse memory_use(const Tables& tables) {
  return {.keys = tables.config.key_memory_bytes(),
          .history = tables.config.history_memory_bytes(),
          .services = tables.registry.memory_bytes() + tables.catalog.memory_bytes(),
          .locks = tables.locks.memory_bytes(),
          .lock_records = tables.locks.runs().memory_bytes() + tables.locks.past().memory_bytes(),
          .leases = tables.leases.all().size() * lease::kLeaseMemoryBytes,
          .sessions = tables.sessions.memory_bytes(),
          .auth = tables.auth.memory_bytes()};
}

std::uint64_t full_memory_bytes(const Tables& tables) {
  return memory_use(tables).total() + tables.config.uncounted_memory_bytes();
}

}  // namespace holdfast::state
