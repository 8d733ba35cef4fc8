#include "client/cpp/cache/envelope.h"

#include <endian.h>
#include <fcntl.h>
#include <kj/io.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/crc32c.h"
#include "base/read_file.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

// DO NOT CHANGE: docs/internals/formats/resolver.md.
struct CacheHead {
  std::array<char, 8> magic = {};
  std::uint64_t origin = 0;
  std::uint64_t current_at_ms = 0;
  std::uint64_t checksum = 0;
};
constexpr std::size_t kMaxCacheBytes = std::size_t{256} << 20;

std::string cache_limit_text() { return std::to_string(kMaxCacheBytes >> 20U) + " MiB"; }

std::uint64_t cache_checksum(const CacheHead& head, std::string_view body) {
  const std::uint32_t of_head =
      crc32c_number(crc32c_number(0, le64toh(head.origin)), le64toh(head.current_at_ms));
  return htole64(crc32c(of_head, body));
}

/// A pipe would block the reader, and /dev/null must not be replaced.
bool is_special_file(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_other(path, ignored);
}

Result<std::string> read_cache_bytes(const std::string& path, bool checks_owner) {
  const auto unreadable = [&path](int code) {
    return unusable_cache(path, "cannot be read: " + std::generic_category().message(code));
  };
  if (is_special_file(path)) return unusable_cache(path, "is not a regular file");
  const kj::AutoCloseFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct stat status {};
  if (file.get() < 0 || ::fstat(file.get(), &status) != 0) return unreadable(errno);
  if (checks_owner) {
    if (status.st_uid != ::geteuid() && status.st_uid != 0)
      return unusable_cache(path, "belongs to another user");
    if ((status.st_mode & S_IWOTH) != 0) return unusable_cache(path, "is writable by all users");
  }
  auto bytes = read_to_end(file.get(), kMaxCacheBytes);
  if (bytes) return *std::move(bytes);
  if (bytes.error() == EFBIG) return unusable_cache(path, "is larger than " + cache_limit_text());
  return unreadable(bytes.error());
}

/// Sets errno if it fails.
bool write_cache_bytes(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) bytes.remove_prefix(written);
  }
  return true;
}

CacheTime wall_time() { return std::chrono::floor<milliseconds>(std::chrono::system_clock::now()); }

}  // namespace

Result<CacheEnvelope> read_envelope(const std::string& path, const CacheFormat& format) {
  auto bytes = read_cache_bytes(path, format.checks_owner);
  if (!bytes) return fail(std::move(bytes.error()));
  CacheHead head;
  if (bytes->size() < sizeof head) return unusable_cache(path, "is corrupt");
  std::memcpy(&head, bytes->data(), sizeof head);
  if (head.magic != format.magic)
    return unusable_cache(path, std::string("was not written by ") + format.writer + " of this version");
  bytes->erase(0, sizeof head);
  if (head.checksum != cache_checksum(head, *bytes)) return unusable_cache(path, "is corrupt");
  const milliseconds since_epoch(le64toh(head.current_at_ms));
  if (since_epoch < milliseconds(0)) return unusable_cache(path, "is corrupt");
  return CacheEnvelope{le64toh(head.origin), CacheTime(since_epoch), *std::move(bytes)};
}

Result<void> write_envelope(const std::string& path, const CacheFormat& format,
                            const CacheEnvelope& envelope) {
  const auto unwritable = [&path](const std::string& why) {
    return fail(Errc::kStorage, "cannot write the cache file " + path + ": " + why);
  };
  if (is_special_file(path)) return unwritable("it is not a regular file");
  if (sizeof(CacheHead) + envelope.body.size() > kMaxCacheBytes)
    return unwritable("the data is larger than " + cache_limit_text());
  CacheHead head{format.magic, htole64(envelope.origin),
                 htole64(envelope.current_at.time_since_epoch().count())};
  head.checksum = cache_checksum(head, envelope.body);

  std::string draft = path + ".XXXXXX";
  const int descriptor = ::mkostemp(draft.data(), O_CLOEXEC);  // mode 0600
  if (descriptor < 0) return unwritable(std::generic_category().message(errno));
  const bool is_replaced =
      write_cache_bytes(descriptor, {reinterpret_cast<const char*>(&head), sizeof head}) &&
      write_cache_bytes(descriptor, envelope.body) && ::fdatasync(descriptor) == 0 &&
      ::rename(draft.c_str(), path.c_str()) == 0;
  const int code = errno;
  ::close(descriptor);
  if (is_replaced) return {};
  ::unlink(draft.c_str());
  return unwritable(std::generic_category().message(code));
}

Result<void> remove_envelope(const std::string& path) {
  std::error_code failure;
  if (!std::filesystem::is_regular_file(path, failure)) return {};
  std::filesystem::remove(path, failure);
  if (failure) return fail(Errc::kStorage, "cannot delete the cache file " + path + ": " + failure.message());
  return {};
}

std::unexpected<Error> unusable_cache(const std::string& path, const std::string& why) {
  return fail(Errc::kInvalidArgument, "the cache file " + path + " " + why);
}

CacheTime to_cache_time(Instant time) { return wall_time() - std::chrono::ceil<milliseconds>(now() - time); }

Instant from_cache_time(CacheTime time) { return now() - clamp_limit(wall_time() - time); }

}  // namespace holdfast::sdk
