#include "client/cpp/settings/settings_state.h"

#include <utility>

#include "base/text.h"
#include "client/cpp/cache/envelope.h"
#include "client/cpp/calls/errors.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

std::string quoted_prefixes(std::vector<std::string> prefixes) {
  for (std::string& prefix : prefixes) prefix = '"' + abbreviated(prefix) + '"';
  return joined(prefixes, ", ");
}

}  // namespace

SettingsState::SettingsState(client::FollowedKeys keys, client::detail::UntypedValidator validate,
                             client::FollowOptions options, std::function<void(std::string)> warn)
    : max_bytes_(options.max_bytes),
      validate_(std::move(validate)),
      on_change_(std::move(options.on_change)),
      warn_(std::move(warn)),
      cache_(
          options.cache_file, [this](bool is_deleted) { return save_cache(is_deleted); }, warn_) {
  owner_.claim();
  source_->has_layers = keys.layers.has_value();
  source_->prefixes = keys.layers ? std::move(keys.layers->prefixes) : std::vector{std::move(keys.prefix)};
  source_->name = quoted_prefixes(source_->prefixes);
  source_->on_error = std::move(options.on_error);
  latest_.data = std::make_shared<SettingsData>(SettingsData{source_});
}

void SettingsState::peek_cache() {
  if (cache_.path().empty()) return;
  const auto cached = read_settings_file(cache_.path(), source_);
  const auto guard = lock();
  if (cached) peeked_ = cached->data;
}

client::Result<void> SettingsState::open(const client::Result<void>& first_read) {
  if (!first_read && first_read.error().code != client::Errc::kUnavailable) {
    cache_.start_failed(first_read.error().code);
    return first_read;
  }
  if (auto opened = open_copy(first_read); !opened) return opened;
  if (on_change_) last_reported_ = published().data;
  return cache_.start();
}

client::Result<void> SettingsState::open_copy(const client::Result<void>& first_read) {
  if (!first_read) return open_cache(first_read.error());
  if (is_withholding()) {
    auto opened = open_cache({client::Errc::kUnavailable, "the cluster has no settings"});
    if (opened) return opened;
    warn_(opened.error().message);
    const SharedSettings withheld = cluster_keys();
    update({.source = source_, .revision = withheld->revision, .seen = {withheld->revision}},
           latest().current_at);
  }
  if (auto rejected = validate_latest()) return open_cache(*std::move(rejected));
  return {};
}

/// Errors: `cause`, with the reason why the file is unusable.
client::Result<void> SettingsState::open_cache(client::Error cause) {
  if (cache_.path().empty()) return tl::unexpected(std::move(cause));
  if (const auto loaded = load_cache(); !loaded) {
    cause.message += "; " + loaded.error().message;
    return tl::unexpected(std::move(cause));
  }
  const auto age = std::chrono::ceil<milliseconds>(now() - published().current_at);
  warn_(cause.message + "; starting from the cache file " + cache_.path() + ", which is " +
        duration_text(age) + " old");
  return {};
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
  return is_from_cache_ || withheld_ || !published_.data->kept.empty() || rejection_ ||
         now() - published_.current_at > kStaleAge;
}

std::optional<client::Error> SettingsState::rejection() {
  const auto guard = lock();
  return rejection_;
}

std::optional<client::Error> SettingsState::error() {
  if (is_forked()) return made_before_fork();
  const auto guard = lock();
  return error_ ? error_ : denial_;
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

void SettingsState::notify_once(std::weak_ptr<std::function<void()>> wake) {
  const auto guard = lock();
  std::erase_if(wakes_, [](const auto& earlier) { return earlier.expired(); });
  wakes_.push_back(std::move(wake));
}

void SettingsState::wake_async_readers() {
  for (const auto& weak : std::exchange(wakes_, {})) {
    if (const auto wake = weak.lock()) (*wake)();
  }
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

SharedSettings SettingsState::cluster_keys() {
  const auto guard = lock();
  return withheld_ ? withheld_ : latest_.data;
}

SharedSettings SettingsState::last_settings() {
  const auto guard = lock();
  return published_.data ? published_.data : peeked_;
}

client::HistoryPosition SettingsState::last_seen() {
  const SharedSettings read = latest().data;
  return (read->seen.revision != 0 ? read : last_settings())->seen;
}

Verdict SettingsState::verdict() {
  const auto guard = lock();
  return verdict_;
}

void SettingsState::keep_lost_layers(const SettingsData& read, Instant current_at) {
  const SharedSettings last = last_settings();
  SettingsData filled = read.keeping(*last, last->layers_missing_in(read));
  filled.seen = last_seen();
  if (cluster_keys()->kept != filled.kept) {
    warn_("the cluster has lost its data and has no key under " + quoted_prefixes(filled.kept) +
          "; keeping the last settings until you restore a backup or write a key there");
  }
  if (!read.entries.empty()) return update(std::move(filled), current_at);
  const auto guard = lock();
  withheld_ = std::make_shared<SettingsData>(std::move(filled));
  latest_.current_at = current_at;
  is_latest_published_ = false;
}

bool SettingsState::is_withholding() {
  const auto guard = lock();
  return withheld_ != nullptr;
}

void SettingsState::update(SettingsData next, Instant current_at) {
  if (!next.kept.empty() && next.kept.size() < cluster_keys()->kept.size())
    warn_("still keeping the last settings under " + quoted_prefixes(next.kept) +
          " until you write a key there");
  const ConfirmedSettings candidate{std::make_shared<SettingsData>(std::move(next)), current_at};
  ConfirmedSettings previous;  // freed after the mutex is released
  {
    const auto guard = lock();
    previous = std::exchange(latest_, candidate);
    withheld_.reset();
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
  const auto guard = lock();
  if (!error_) error_ = std::move(why);
  wake_async_readers();
}

bool SettingsState::is_stopped() {
  const auto guard = lock();
  return error_.has_value();
}

bool SettingsState::deny(client::Error why) {
  cache_.source_failed(why.code);
  const auto guard = lock();
  return !std::exchange(denial_, std::move(why));
}

void SettingsState::allow() {
  cache_.source_succeeded();
  const auto guard = lock();
  denial_.reset();
}

bool SettingsState::request_callbacks() {
  return (validate_ || on_change_) && !is_call_waiting_.exchange(true);
}

void SettingsState::run_callbacks() {
  const std::lock_guard guard(callback_mutex_);
  is_call_waiting_ = false;
  if (is_silenced_) return;
  if (const auto rejected = validate_latest()) warn_(rejected->message);
  if (validate_ && !is_silenced_) on_verdict();
  const SharedSettings current = published().data;
  if (on_change_ && std::exchange(last_reported_, current) != current)
    on_change_(client::SettingsSnapshot(current));
}

std::optional<client::Error> SettingsState::validate_latest() {
  const ConfirmedSettings candidate = latest();
  if (!validate_ || std::exchange(last_validated_, candidate.data) == candidate.data) return std::nullopt;
  auto accepted = validate_settings(candidate.data, validate_);
  {
    const auto guard = lock();
    verdict_ = {candidate.data->revision, !accepted};
  }
  if (accepted) {
    publish(candidate, *std::move(accepted));
    return std::nullopt;
  }
  client::Error& rejected = accepted.error();
  rejected.message = "rejected the settings " + source_->name + " at revision " +
                     std::to_string(candidate.data->revision) + ": " + rejected.message;
  const auto guard = lock();
  rejection_ = rejected;
  return rejection_;
}

void SettingsState::publish(const ConfirmedSettings& candidate, SharedSettings accepted) {
  const auto guard = lock();
  published_.data.swap(accepted);  // the previous data is freed after the mutex is released
  is_latest_published_ = candidate.data == latest_.data && !withheld_;
  published_.current_at = is_latest_published_ ? latest_.current_at : candidate.current_at;
  is_from_cache_ = false;
  rejection_.reset();
  peeked_.reset();
  changed_.notify_all();
  wake_async_readers();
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

Result<bool> SettingsState::save_cache(bool is_deleted) {
  if (const auto guard = lock(); is_from_cache_) return false;
  ConfirmedSettings current = published();
  if (current == saved_ && !is_deleted) return false;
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
