#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>

#include "base/result.h"
#include "base/time.h"

/// The header and the file operations that all cache files share: docs/internals/formats/resolver.md. The
/// file operations block.
namespace holdfast::sdk {

struct CacheFormat {
  std::array<char, 8> magic;
  const char* writer;  ///< for messages, such as "a resolver"
  bool checks_owner;   ///< rejects a file that another user may have written
};

using CacheTime = std::chrono::sys_time<milliseconds>;

struct CacheEnvelope {
  std::uint64_t origin = 0;  ///< the cluster ID of instances, or the revision of settings
  CacheTime current_at = {};
  std::string body = {};
};

/// Errors: those of unusable_cache().
Result<CacheEnvelope> read_envelope(const std::string& path, const CacheFormat& format);
/// Replaces the file atomically.
Result<void> write_envelope(const std::string& path, const CacheFormat& format,
                            const CacheEnvelope& envelope);
/// Succeeds without an effect unless the path is a regular file.
Result<void> remove_envelope(const std::string& path);
/// Returns: kInvalidArgument. `why` follows the file's name in the message.
std::unexpected<Error> unusable_cache(const std::string& path, const std::string& why);

CacheTime to_cache_time(Instant time);
/// Returns: a time that is not in the future.
Instant from_cache_time(CacheTime time);

}  // namespace holdfast::sdk
