#pragma once

#include <cstdint>
#include <optional>

#include "node/condition.h"
#include "state/memory_use.h"

namespace holdfast::node {

/// One kind of data in the state.
struct MemoryPart {
  const char* name;
  std::uint64_t bytes;
  bool has_accounts = false;  ///< each item is charged to the account that created it
};
MemoryPart largest_part(const state::MemoryUse& use);

struct MemoryStatus {
  std::uint64_t limit_bytes = 0;  ///< this member's --max-memory; 0: no limit
  std::uint64_t quota_bytes = 0;  ///< the smallest quota of all members; 0: no limit
  state::MemoryUse use;
  /// Set while the state is close to the quota. It is not one of Node::conditions(), because all members hold
  /// the same state and would fail their health checks together.
  std::optional<Condition> warning;
  std::uint64_t max_lock_record_bytes = 0;  ///< 0: no limit
  bool limits_history = false;              ///< the key history is about as large as the free memory allows
};

}  // namespace holdfast::node
