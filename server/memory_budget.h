#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>

#include "base/memory_limit.h"
#include "node/node.h"

/// Finds the member's memory limit, and divides it between the state and the buffers.
/// Ref: docs/internals/design.md#memory
namespace holdfast::server {

/// In bytes. Zero: no limit.
struct SystemMemory {
  std::uint64_t physical = 0;
  std::uint64_t cgroup = 0;
  std::uint64_t data_segment = 0;   ///< RLIMIT_DATA
  std::uint64_t address_space = 0;  ///< RLIMIT_AS
};

SystemMemory read_system_memory();
/// Returns: the smallest limit of this process's cgroup and its ancestors, in cgroup v1 or v2; zero: none.
/// `root`: the directory that contains proc/ and sys/.
std::uint64_t read_cgroup_limit(const std::filesystem::path& root);

struct MemoryBudget {
  MemoryLimit limit;
  std::uint64_t usable_bytes = 0;    ///< the limit without the address space that is reserved but not used
  std::string_view source = "none";  ///< where the limit comes from, for the log
};

/// `configured`: --max-memory, if it is set.
MemoryBudget choose_memory_budget(std::optional<std::uint64_t> configured, const SystemMemory& system);

/// Shrinks the node's buffers to fit the budget.
void apply_memory_budget(const MemoryBudget& budget, node::Options& options);
/// The limit for SQLite's page caches. Zero: no limit.
std::uint64_t page_cache_bytes(const MemoryBudget& budget);
/// The budget for the memory of watches. Zero: no limit.
std::size_t watch_budget_bytes(const MemoryBudget& budget);

/// The default of --max-connections.
std::size_t default_max_connections(const MemoryBudget& budget);

}  // namespace holdfast::server
