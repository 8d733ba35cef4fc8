#include "holdfast/fence.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/text.h"
#include "client/cpp/open_fences.h"

namespace holdfast::client {

namespace {

/// Of the largest token. Always so many: the file is overwritten in place, within one sector, and has the
/// old token or the new one after a crash.
constexpr std::size_t kTokenDigits = 20;

tl::unexpected<Error> unusable_fence(const std::string& file, const std::string& why) {
  return tl::unexpected(Error{Errc::kInvalidArgument, "fence " + file + ": " + why});
}

tl::unexpected<Error> fence_failed(const std::string& file, const char* step) {
  return unusable_fence(file,
                        std::string("cannot ") + step + " it: " + std::generic_category().message(errno));
}

/// An empty file has let nobody in.
Result<std::uint64_t> read_highest(int descriptor, const std::string& file) {
  std::array<char, 64> bytes{};
  const ssize_t size = ::pread(descriptor, bytes.data(), bytes.size(), 0);
  if (size < 0) return fence_failed(file, "read");
  const std::string_view text = trimmed({bytes.data(), static_cast<std::size_t>(size)});
  std::uint64_t highest = 0;
  if (size == 0) return highest;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), highest);
  if (error != std::errc() || end != text.data() + text.size() ||
      static_cast<std::size_t>(size) == bytes.size()) {
    return unusable_fence(
        file, "the file contains something other than a decimal token; use a dedicated file for the fence");
  }
  return highest;
}

bool sync_directory_of(const std::string& file) {
  const std::filesystem::path directory = std::filesystem::path(file).parent_path() / ".";
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return false;
  const bool is_synced = ::fsync(descriptor) == 0;
  ::close(descriptor);
  return is_synced;
}

bool write_highest(int descriptor, std::uint64_t token) {
  std::string text = std::to_string(token);
  text = std::string(kTokenDigits - text.size(), '0') + text + "\n";
  const auto size = static_cast<ssize_t>(text.size());
  return ::pwrite(descriptor, text.data(), text.size(), 0) == size && ::ftruncate(descriptor, size) == 0;
}

}  // namespace

Result<Fence> Fence::enter(const std::string& file, std::uint64_t token) {
  if (token == 0) return unusable_fence(file, "0 is not a valid fencing token");
  const auto use = sdk::OpenFences::of_this_process().open(file, token);
  if (!use) return fence_failed(file, "open");
  Fence fence(use->id);
  if (use->outer_token == token) return fence;
  if (use->outer_token && token > *use->outer_token) {
    return unusable_fence(file, "this thread is already inside with the older token " +
                                    std::to_string(*use->outer_token) +
                                    ", so waiting would deadlock; destroy that Fence first");
  }
  while (::flock(use->descriptor, LOCK_EX) != 0) {
    if (errno != EINTR) return fence_failed(file, "lock");
  }
  const Result<std::uint64_t> highest = read_highest(use->descriptor, file);
  if (!highest) return tl::unexpected(highest.error());
  if (token < *highest) {
    return tl::unexpected(Error{Errc::kNotHolder, "fence " + file + ": token " + std::to_string(token) +
                                                      " is stale: the newer token " +
                                                      std::to_string(*highest) + " has already been used"});
  }
  if (*highest == 0 && !sync_directory_of(file))
    return fence_failed(file, "sync the directory that contains");
  // Also if the token is there already: the process that wrote it may have ended before it had synced.
  if ((token > *highest && !write_highest(use->descriptor, token)) || ::fdatasync(use->descriptor) != 0) {
    return fence_failed(file, "write");
  }
  return fence;
}

Fence::Fence(Fence&& other) noexcept : id_(std::exchange(other.id_, 0)) {}

Fence& Fence::operator=(Fence&& other) noexcept {
  const Fence former(std::exchange(id_, std::exchange(other.id_, 0)));
  return *this;
}

Fence::~Fence() {
  if (id_ != 0) sdk::OpenFences::of_this_process().close(id_);
}

}  // namespace holdfast::client
