#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>

#include "base/memory_limit.h"

/// Finds the member's memory limit, which server/memory_plan.h divides.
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

constexpr std::string_view kConfiguredSource = "--max-memory";

struct MemoryBudget {
  MemoryLimit limit;
  std::uint64_t usable_bytes = 0;    ///< the limit without the address space that is reserved but not used
  std::string_view source = "none";  ///< where the limit comes from, for the log
};

/// `configured`: --max-memory, if it is set.
MemoryBudget choose_memory_budget(std::optional<std::uint64_t> configured, const SystemMemory& system);

}  // namespace holdfast::server
