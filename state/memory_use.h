#pragma once

#include <cstdint>

#include "state/tables.h"

namespace holdfast::state {

/// The estimated memory of the replicated state, in bytes. Each table keeps a running total, so this costs
/// O(1). The estimates depend only on the contents of the tables, never on the allocator.
///
/// The estimate of an item covers its row and its index entries. It is also at least half of the memory that
/// the item needs while it is being deleted, because the quota reserves twice the state's size.
/// Ref: docs/internals/design.md#memory
struct MemoryUse {
  std::uint64_t keys = 0;
  std::uint64_t history = 0;  ///< freed by compaction: rows of deleted keys, and the index of past changes
  std::uint64_t services = 0;
  std::uint64_t locks = 0;
  std::uint64_t lock_records = 0;  ///< runs and past holders
  std::uint64_t leases = 0;
  std::uint64_t sessions = 0;
  std::uint64_t auth = 0;

  std::uint64_t total() const {
    return keys + history + services + locks + lock_records + leases + sessions + auth;
  }
  friend bool operator==(const MemoryUse&, const MemoryUse&) = default;
};

MemoryUse memory_use(const Tables& tables);
/// The total, with the large values counted in full.
std::uint64_t full_memory_bytes(const Tables& tables);

}  // namespace holdfast::state
