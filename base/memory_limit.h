#pragma once

#include <cstdint>

namespace holdfast {

/// How much memory a member may use. Zero means that there is no limit, or that the limit is not known.
struct MemoryLimit {
  std::uint64_t process_bytes = 0;  ///< --max-memory
  std::uint64_t quota_bytes = 0;    ///< the part that the replicated state may use

  friend bool operator==(const MemoryLimit&, const MemoryLimit&) = default;
};

}  // namespace holdfast
