#pragma once

#include <chrono>
#include <string>

#include "base/result.h"
#include "client/cpp/resolver/known_instances.h"

/// A resolver's cache file: docs/internals/formats/resolver.md. These calls block.
namespace holdfast::sdk {

struct CachedService {
  ServiceRecord record = {};
  std::chrono::sys_time<milliseconds> current_at = {};  ///< when it was last known to be current
};

/// Errors: kInvalidArgument, with what is wrong with the file.
Result<CachedService> read_cache_file(const std::string& path, const std::string& service);
/// Replaces the file atomically.
Result<void> write_cache_file(const std::string& path, const std::string& service,
                              const CachedService& cached);

}  // namespace holdfast::sdk
