#include "client/cache/cache_writer.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "client/cache/envelope.h"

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
  is_denied_ = is_closed_ = true;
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
  remove_if_denied();
}

void CacheWriter::run() {
  bool is_failing = false;
  std::unique_lock guard(mutex_);
  for (bool is_last = false; !is_last;) {
    changed_.wait_for(guard, kCacheRefresh, [this] { return is_unsaved_ || is_closed_; });
    if (is_denied_) break;
    is_last = is_closed_;
    is_unsaved_ = false;
    guard.unlock();
    const Result<bool> saved = save_();
    if (!saved && !is_failing) warn_(saved.error().message);
    is_failing = !saved.has_value();
    guard.lock();
    if (saved.value_or(true)) changed_.wait_for(guard, kBetweenCacheWrites, [this] { return is_closed_; });
  }
  guard.unlock();
  remove_if_denied();
}

void CacheWriter::remove_if_denied() {
  if (const std::lock_guard guard(mutex_); !std::exchange(is_denied_, false)) return;
  if (const auto removed = remove_envelope(path_); !removed) warn_(removed.error().message);
}

}  // namespace holdfast::sdk
