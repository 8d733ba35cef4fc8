#include "client/settings/settings_state.h"

#include <utility>

#include "base/text.h"
#include "client/cache/envelope.h"
#include "client/calls/errors.h"
#include "client/clock.h"

namespace holdfast::sdk {

SettingsState::SettingsState(std::string prefix, client::detail::UntypedValidator validate,
                             client::FollowOptions options, std::function<void(std::string)> warn)
    : max_bytes_(options.max_bytes),
      validate_(std::move(validate)),
      on_change_(std::move(options.on_change)),
      warn_(std::move(warn)),
      cache_(
          options.cache_file, [this] { return save_cache(); }, warn_) {
  owner_.claim();
  source_->prefix = std::move(prefix);
  source_->on_error = std::move(options.on_error);
  latest_.data = std::make_shared<SettingsData>(SettingsData{source_});
}

client::Result<void> SettingsState::open(const client::Result<void>& first_read) {
  if (!first_read && first_read.error().code != client::Errc::kUnavailable) {
    cache_.start_failed(first_read.error().code);
    return first_read;
  }
  if (auto failure = first_read ? validate_latest() : first_read.error()) {
    if (cache_.path().empty()) return tl::unexpected(*std::move(failure));
    if (const auto loaded = load_cache(); !loaded) {
      failure->message += "; " + loaded.error().message;
      return tl::unexpected(*std::move(failure));
    }
    const auto age = std::chrono::ceil<milliseconds>(now() - published().current_at);
    warn_(failure->message + "; starting from the cache file " + cache_.path() + ", which is " +
          duration_text(age) + " old");
  }
  if (on_change_) last_reported_ = published().data;
  return cache_.start();
}

void SettingsState::close() {
  {
    const std::lock_guard guard(callback_mutex_);
    is_silenced_ = true;
  }
  cache_.close();
}

ConfirmedSettings SettingsState::published() {
  const auto guard = lock();
  return published_;
}

bool SettingsState::is_stale() {
  constexpr std::chrono::seconds kStaleAge{3};
  const auto guard = lock();
  return is_from_cache_ || rejection_ || now() - published_.current_at > kStaleAge;
}

std::optional<client::Error> SettingsState::rejection() {
  const auto guard = lock();
  return rejection_;
}

std::optional<client::Error> SettingsState::error() {
  if (is_forked()) return made_before_fork();
  const auto guard = lock();
  return error_;
}

void SettingsState::wait_for_change(const SettingsData* seen, milliseconds limit) {
  // In a forked child nothing changes, and the parent's mutex and condition variable are not usable.
  std::mutex unshared_mutex;
  std::condition_variable never_notified;
  std::unique_lock guard(is_forked() ? unshared_mutex : mutex_);
  (is_forked() ? never_notified : changed_).wait_for(guard, clamp_limit(limit), [&] {
    return published_.data.get() != seen;
  });
}

Result<void> SettingsState::check_size(std::size_t bytes) const {
  if (bytes <= max_bytes_) return {};
  return fail(Errc::kLimitExceeded, "the keys and values exceed " + std::to_string(max_bytes_) +
                                        " bytes; follow a longer prefix, or raise FollowOptions.max_bytes");
}

ConfirmedSettings SettingsState::latest() {
  const auto guard = lock();
  return latest_;
}

void SettingsState::update(SettingsData next, Instant current_at) {
  const ConfirmedSettings candidate{std::make_shared<SettingsData>(std::move(next)), current_at};
  ConfirmedSettings previous;  // freed after the mutex is released
  {
    const auto guard = lock();
    previous = std::exchange(latest_, candidate);
    is_latest_published_ = false;
  }
  if (!validate_) publish(candidate, candidate.data);
}

void SettingsState::confirm(Instant time) {
  const auto guard = lock();
  latest_.current_at = time;
  if (is_latest_published_) published_.current_at = time;
}

void SettingsState::stop(client::Error why) {
  cache_.source_failed(why.code);
  const auto guard = lock();
  if (!error_) error_ = std::move(why);
}

bool SettingsState::request_callbacks() {
  return (validate_ || on_change_) && !is_call_waiting_.exchange(true);
}

void SettingsState::run_callbacks() {
  const std::lock_guard guard(callback_mutex_);
  is_call_waiting_ = false;
  if (is_silenced_) return;
  if (const auto rejected = validate_latest()) warn_(rejected->message);
  const SharedSettings current = published().data;
  if (on_change_ && std::exchange(last_reported_, current) != current)
    on_change_(client::SettingsSnapshot(current));
}

std::optional<client::Error> SettingsState::validate_latest() {
  const ConfirmedSettings candidate = latest();
  if (!validate_ || std::exchange(last_validated_, candidate.data) == candidate.data) return std::nullopt;
  auto accepted = validate_settings(candidate.data, validate_);
  if (accepted) {
    publish(candidate, *std::move(accepted));
    return std::nullopt;
  }
  client::Error& rejected = accepted.error();
  rejected.message = "rejected the settings \"" + abbreviated(source_->prefix) + "\" at revision " +
                     std::to_string(candidate.data->revision) + ": " + rejected.message;
  const auto guard = lock();
  rejection_ = rejected;
  return rejection_;
}

void SettingsState::publish(const ConfirmedSettings& candidate, SharedSettings accepted) {
  const auto guard = lock();
  published_.data.swap(accepted);  // the previous data is freed after the mutex is released
  is_latest_published_ = candidate.data == latest_.data;
  published_.current_at = is_latest_published_ ? latest_.current_at : candidate.current_at;
  is_from_cache_ = false;
  rejection_.reset();
  changed_.notify_all();
  cache_.data_changed();
}

Result<void> SettingsState::load_cache() {
  const auto cached = read_settings_file(cache_.path(), source_);
  if (!cached) return fail(cached.error());
  if (const auto fits = check_size(cached->data->bytes); !fits)
    return unusable_cache(cache_.path(), "is too large: " + fits.error().message);
  const auto accepted = validate_settings(cached->data, validate_);
  if (!accepted) return unusable_cache(cache_.path(), "has invalid settings: " + accepted.error().message);
  const auto guard = lock();
  published_ = {*accepted, cached->current_at};
  is_from_cache_ = true;
  return {};
}

Result<bool> SettingsState::save_cache() {
  if (const auto guard = lock(); is_from_cache_) return false;
  ConfirmedSettings current = published();
  if (current == saved_) return false;
  if (auto written = write_settings_file(cache_.path(), current); !written)
    return fail(std::move(written.error()));
  saved_ = std::move(current);
  return true;
}

/// A forked child has no writer, and its copy of the mutex may be locked forever.
std::unique_lock<std::mutex> SettingsState::lock() {
  return is_forked() ? std::unique_lock<std::mutex>() : std::unique_lock(mutex_);
}

}  // namespace holdfast::sdk
