#include "client/cpp/cache/cache_writer.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "client/cpp/cache/envelope.h"

namespace holdfast::sdk {

namespace {

constexpr Duration kBetweenCacheWrites = std::chrono::seconds(1);
/// How often the file's timestamp is refreshed, and a failed write is retried, while nothing changes.
constexpr Duration kCacheRefresh = std::chrono::seconds(30);

std::string absolute_cache_path(const std::string& path) {
  if (path.empty()) return path;
  std::error_code failure;
  const auto absolute = std::filesystem::absolute(path, failure);
  return failure ? path : absolute.string();
}

}  // namespace

CacheWriter::CacheWriter(const std::string& path, Save save, std::function<void(std::string)> warn)
    : path_(absolute_cache_path(path)), save_(std::move(save)), warn_(std::move(warn)) {}

client::Result<void> CacheWriter::start() try {
  if (!path_.empty()) thread_ = std::thread(&CacheWriter::run, this);
  return {};
} catch (const std::system_error& failure) {
  return tl::unexpected(client::Error{
      client::Errc::kUnavailable, std::string("cannot start a thread for the cache file: ") + failure.what() +
                                      "; raise the process's limit (ulimit -u)"});
}

void CacheWriter::data_changed() {
  const std::lock_guard guard(mutex_);
  if (!std::exchange(is_unsaved_, true)) changed_.notify_one();
}

void CacheWriter::source_failed(client::Errc code) {
  if (code != client::Errc::kPermissionDenied) return;
  const std::lock_guard guard(mutex_);
  if (!std::exchange(is_denied_, true)) needs_removal_ = true;
  changed_.notify_one();
}

void CacheWriter::source_succeeded() {
  const std::lock_guard guard(mutex_);
  if (!std::exchange(is_denied_, false)) return;
  is_unsaved_ = true;
  changed_.notify_one();
}

void CacheWriter::start_failed(client::Errc code) {
  const bool is_unauthenticated = code == client::Errc::kNotLoggedIn || code == client::Errc::kInvalidToken ||
                                  code == client::Errc::kWrongPassword;
  source_failed(is_unauthenticated ? client::Errc::kPermissionDenied : code);
}

void CacheWriter::close() {
  {
    const std::lock_guard guard(mutex_);
    is_closed_ = true;
    changed_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
  if (const std::lock_guard guard(mutex_); !std::exchange(needs_removal_, false)) return;
  remove_file();
}

void CacheWriter::run() {
  bool is_failing = false;
  bool is_deleted = false;
  const auto is_urgent = [this] { return needs_removal_ || is_closed_; };
  std::unique_lock guard(mutex_);
  for (bool is_last = false; !is_last;) {
    changed_.wait_for(guard, kCacheRefresh, [&] { return is_unsaved_ || is_urgent(); });
    const bool is_denied = is_denied_;
    const bool removes = std::exchange(needs_removal_, false);
    is_last = is_closed_;
    is_unsaved_ = false;
    guard.unlock();
    if (removes) remove_file();
    is_deleted = is_deleted || removes;
    const Result<bool> saved = is_denied ? Result<bool>(false) : save_(is_deleted);
    is_deleted = is_deleted && !saved.value_or(false);
    if (!saved && !is_failing) warn_(saved.error().message);
    is_failing = !saved.has_value();
    guard.lock();
    if (saved.value_or(true)) changed_.wait_for(guard, kBetweenCacheWrites, is_urgent);
  }
}

void CacheWriter::remove_file() {
  if (const auto removed = remove_envelope(path_); !removed) warn_(removed.error().message);
}

}  // namespace holdfast::sdk
