#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "node/memory/net_effect.h"
#include "state/command.h"
#include "state/tables.h"

namespace holdfast::node {

/// As the state grows, commands are rejected in this order. docs/reference/limits.md lists the commands of
/// each class.
enum class MemoryPriority : std::uint8_t {
  kData,       ///< new keys, larger values and new instances
  kClaim,      ///< leases, lock claims, users and roles
  kUpkeep,     ///< updates of existing data, and the logins and sessions that clients need to clean up
  kEssential,  ///< never rejected
};

struct MemoryDemand {
  MemoryPriority priority = MemoryPriority::kEssential;
  std::size_t bytes = 0;  ///< the estimated growth of the state, without the session's stored outcome
};

/// The estimate of a key that is written now. `user_bytes`: the length of the writer's name.
std::size_t new_key_bytes(std::size_t key_bytes, std::size_t value_bytes, bool has_lease,
                          std::size_t user_bytes = 0);

/// The growth of one key, service or lock.
struct NamedDemand {
  Right::Kind kind;
  std::string_view name;  ///< points into the command
  std::size_t bytes;
  /// True for what a working program needs in order to lock and to register: claims, instances and leased
  /// keys.
  bool is_claim;
};

/// Takes no credit for deletes. `named`: if not null, receives the growth of each name.
MemoryDemand memory_demand(const state::Command& command, const state::Tables& tables, const Credits& credits,
                           std::vector<NamedDemand>* named = nullptr);
MemoryDemand memory_demand(const NetEffect& effect);

}  // namespace holdfast::node
