#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/cpp/cache/cache_writer.h"
#include "client/cpp/owner_process.h"
#include "client/cpp/settings/rejection_reporter.h"
#include "client/cpp/settings/settings_file.h"

namespace holdfast::sdk {

/// The state that a client::Settings shares with the I/O thread, the executor and the cache writer.
///
///     cluster --update()--> latest --validation--> published --> getters, on_change, cache file
///
/// Without a validation function, update() publishes immediately. Thread: any.
class SettingsState {
 public:
  SettingsState(client::FollowedKeys keys, client::detail::UntypedValidator validate,
                client::FollowOptions options, std::function<void(std::string)> warn);

  bool is_forked() const { return owner_.is_forked(); }
  const SettingsSource& source() const { return *source_; }

  // For the application's threads.
  bool has_cache_file() const { return !cache_.path().empty(); }
  /// Reads the cache file, for last_settings(). Requires: the first read has not started.
  void peek_cache();
  /// Publishes the first copy, or else the cache file. Requires: no update arrives during the call.
  client::Result<void> open(const client::Result<void>& first_read);
  /// Waits for a callback that runs on another thread, and for the last write of the cache file.
  void close();
  ConfirmedSettings published();
  bool is_stale();
  std::optional<client::Error> rejection();
  std::optional<client::Error> error();
  void wait_for_change(const SettingsData* seen, milliseconds limit);
  /// Calls `wake` with the mutex held at the next change or stop, unless it was destroyed before.
  void notify_once(std::weak_ptr<std::function<void()>> wake);

  // For the I/O thread.
  Result<void> check_size(std::size_t bytes) const;
  ConfirmedSettings latest();
  /// The keys to which the next change applies. They differ from latest() while an empty read is withheld.
  SharedSettings cluster_keys();
  /// The last valid settings, or those of the cache file. Null if there are none.
  SharedSettings last_settings();
  /// Where the cluster last had keys. Requires: last_settings() is not null.
  client::HistoryPosition last_seen();
  Verdict verdict();
  void update(SettingsData next, Instant current_at);
  /// Fills the empty layers of a read with their last keys, because the cluster has lost its data. If all
  /// layers are empty, the result is withheld until update().
  void keep_lost_layers(const SettingsData& read, Instant current_at);
  bool is_withholding();
  void confirm(Instant time);
  void stop(client::Error why);
  bool is_stopped();
  /// Sets error() until allow() is called. Returns: false if the permission was already denied.
  bool deny(client::Error why);
  void allow();
  /// Reports a failure of the first read, which runs in the background after a start from the cache file.
  void start_failed(client::Errc code) { cache_.start_failed(code); }
  /// Returns: whether the caller must schedule run_callbacks(). At most one call is waiting at a time.
  bool request_callbacks();

  /// Runs the validation function and then on_change. Thread: the executor.
  void run_callbacks();
  /// Called by run_callbacks() after a validation. Set before the updates start.
  std::function<void()> on_verdict;

 private:
  /// Returns: the rejection, unless the latest copy is valid or was validated before.
  std::optional<client::Error> validate_latest();
  void publish(const ConfirmedSettings& candidate, SharedSettings accepted);
  client::Result<void> open_copy(const client::Result<void>& first_read);
  client::Result<void> open_cache(client::Error cause);
  Result<void> load_cache();
  Result<bool> save_cache(bool is_deleted);
  void wake_async_readers();
  std::unique_lock<std::mutex> lock();

  const std::shared_ptr<SettingsSource> source_ =
      std::make_shared<SettingsSource>();  // owners: all snapshots
  const std::size_t max_bytes_;
  const client::detail::UntypedValidator validate_;
  const std::function<void(const client::SettingsSnapshot&)> on_change_;
  const std::function<void(std::string)> warn_;
  OwnerProcess owner_;
  CacheWriter cache_;
  ConfirmedSettings saved_;  ///< owned by the cache writer's thread
  std::atomic<bool> is_call_waiting_ = false;

  std::recursive_mutex callback_mutex_;  // on_change may destroy its Settings
  // Guarded by callback_mutex_ after open().
  bool is_silenced_ = false;
  SharedSettings last_validated_;
  SharedSettings last_reported_;

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  ConfirmedSettings latest_;
  ConfirmedSettings published_;
  SharedSettings withheld_;
  SharedSettings peeked_;  ///< from the cache file, until settings are published
  Verdict verdict_;
  bool is_latest_published_ = false;
  bool is_from_cache_ = false;
  std::optional<client::Error> rejection_;
  std::optional<client::Error> denial_;
  std::optional<client::Error> error_;
  std::vector<std::weak_ptr<std::function<void()>>> wakes_;
};

}  // namespace holdfast::sdk
