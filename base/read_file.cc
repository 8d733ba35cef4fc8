#include "base/read_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "base/limits.h"
#include "base/text.h"
#include "base/unicode.h"

namespace holdfast {

namespace {

constexpr std::size_t kReadBytes = 64 * limits::kKiB;

/// Appends to `bytes` until the input ends or `max_bytes` are reached. Returns whether the input ended.
std::expected<bool, int> read_at_most(int descriptor, std::size_t max_bytes, std::string& bytes) {
  std::array<char, kReadBytes> buffer;
  while (true) {
    const ssize_t count = read(descriptor, buffer.data(), buffer.size());
    if (count == 0) return true;
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return std::unexpected(errno);
    const std::size_t room = max_bytes - bytes.size();
    bytes.append(buffer.data(), std::min(static_cast<std::size_t>(count), room));
    if (static_cast<std::size_t>(count) > room) return false;
  }
}

/// Ignores the rest of a longer file. The path "-" is standard input.
std::expected<std::string, int> read_start_of(const std::string& path, std::size_t max_bytes) {
  const int descriptor = path == "-" ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return std::unexpected(errno);
  std::string bytes;
  const auto has_ended = read_at_most(descriptor, max_bytes, bytes);
  if (path != "-") close(descriptor);
  if (!has_ended) return std::unexpected(has_ended.error());
  return bytes;
}

}  // namespace

std::expected<std::string, int> read_to_end(int descriptor, std::size_t max_bytes) {
  struct stat status {};
  if (fstat(descriptor, &status) != 0) return std::unexpected(errno);
  // For a pipe, the capacity starts at a power of two, so that doubling it does not overshoot a round limit.
  const std::uint64_t expected_bytes =
      S_ISREG(status.st_mode) ? static_cast<std::uint64_t>(status.st_size) : std::min(kReadBytes, max_bytes);
  if (expected_bytes > max_bytes) return std::unexpected(EFBIG);
  std::string bytes;
  bytes.reserve(expected_bytes);
  const auto has_ended = read_at_most(descriptor, max_bytes, bytes);
  if (!has_ended || !*has_ended) return std::unexpected(has_ended ? EFBIG : has_ended.error());
  return bytes;
}

std::expected<std::string, int> read_file(const std::string& path, std::size_t max_bytes) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return std::unexpected(errno);
  auto bytes = read_to_end(descriptor, max_bytes);
  close(descriptor);
  return bytes;
}

/// toml++ limits the nesting of values but not of tables. It recurses for each part of a dotted key, and
/// searches lists of all tables for each new table. Every such table needs a dot or a bracket.
Result<void> check_toml_nesting(std::string_view text) {
  constexpr std::ptrdiff_t kMaxSeparators = 10'000;
  if (std::ranges::count(text, '.') + std::ranges::count(text, '[') <= kMaxSeparators) return {};
  return fail(Errc::kInvalidArgument, "contains more than " + std::to_string(kMaxSeparators) +
                                          " dots and brackets; use one NAME = VALUE line for each option");
}

Result<std::string> read_secret_file(const std::string& path) {
  // Twice the size of the longest secret in UTF-16, so that a truncated line is too long.
  const auto bytes = read_start_of(path, 4 * limits::kMaxJwtBytes);
  if (!bytes && path.starts_with("eyJ"))
    return fail(Errc::kInvalidArgument,
                "the file name looks like a JWT; pass the name of the file that contains the JWT");
  if (!bytes)
    return fail(Errc::kInvalidArgument,
                abbreviated(path) + " cannot be read: " + std::strerror(bytes.error()));
  const auto text = decode_text_file(*bytes);
  if (!text) return fail(Errc::kInvalidArgument, path + " " + text.error().message);
  std::string line = text->substr(0, text->find('\n'));
  if (line.empty() || line.size() > limits::kMaxJwtBytes) {
    return fail(Errc::kInvalidArgument, "the first line of " + path + " must be 1 to " +
                                            std::to_string(limits::kMaxJwtBytes) + " bytes long");
  }
  if (!is_utf8(line) || line.find('\0') != std::string::npos)
    return fail(Errc::kInvalidArgument, path + " is not UTF-8 text; save it as UTF-8");
  return line;
}

std::string path_for_rereading(const std::string& path) {
  struct stat status {};
  if (path == "-" || (stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode))) return "";
  std::error_code error;
  return std::filesystem::absolute(path, error);
}

}  // namespace holdfast
