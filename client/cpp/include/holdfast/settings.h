#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "holdfast/result.h"
#include "holdfast/types.h"

/// Live settings: a local copy of all keys with a prefix. Included by holdfast/client.h.
namespace holdfast::client {

class Client;

/// A revision in one history of a cluster, as in GetResult. An epoch of zero is not compared.
struct HistoryPosition {
  std::uint64_t revision = 0;
  std::uint64_t epoch = 0;
};

/// From 1 to 32 prefixes, of which a later one overrides an earlier one: `Layers{{"common/", "pay/"}}`.
/// No prefix may contain another.
struct Layers {
  std::vector<std::string> prefixes;
};

/// The argument of follow(): a prefix, or Layers.
struct FollowedKeys {
  // NOLINTBEGIN(google-explicit-constructor): callers pass a string or Layers
  FollowedKeys() = default;
  template <typename Text, typename = std::enable_if_t<std::is_convertible_v<Text, std::string>>>
  FollowedKeys(Text&& text) : prefix(converted(std::forward<Text>(text))) {}
  FollowedKeys(const char* text, std::size_t size) : prefix(text, size) {}
  FollowedKeys(Layers all) : layers(std::move(all)) {}
  // NOLINTEND(google-explicit-constructor)

  std::string prefix;
  std::optional<Layers> layers;

 private:
  static std::string converted(std::string text) { return text; }
};

/// The keys of a prefix at one revision. A snapshot is immutable and cheap to copy. Thread: any.
///
/// Getters take the full key, or with Layers the name that follows the prefix. They return `fallback` if the
/// key is missing or its value is malformed, and report a malformed value once through
/// FollowOptions::on_error. All getters except find() and get_string() ignore a byte order mark and
/// surrounding white space.
class SettingsSnapshot {
 public:
  struct Data;
  explicit SettingsSnapshot(std::shared_ptr<const Data> data) : data_(std::move(data)) {}

  /// The revision of the latest change or complete read. It can decrease after a restore.
  std::uint64_t revision() const;
  std::map<std::string, std::string> values() const;
  std::optional<std::string> find(std::string_view key) const;
  /// The prefix from which the value comes, or nullopt if the key is missing.
  std::optional<std::string> layer_of(std::string_view key) const;

  std::string get_string(std::string_view key, std::string_view fallback) const;
  std::int64_t get_int(std::string_view key, std::int64_t fallback) const;
  /// Infinity and NaN are malformed.
  double get_double(std::string_view key, double fallback) const;
  /// Accepts true/false, yes/no, on/off and 1/0, in any case.
  bool get_bool(std::string_view key, bool fallback) const;
  /// Accepts the durations of the holdfast command, such as 500ms, 10s and 1m30s.
  milliseconds get_duration(std::string_view key, milliseconds fallback) const;

  /// The validation function's value for this snapshot. Null without a function that returns a Result<T>.
  template <typename T>
  std::shared_ptr<const T> value() const {
    const auto* typed = std::any_cast<std::shared_ptr<const T>>(&untyped_value());
    return typed ? *typed : nullptr;
  }

 private:
  friend class CallbackClient;
  friend class Settings;
  const std::any& untyped_value() const;

  std::shared_ptr<const Data> data_;  // owners: the snapshots of one revision
};

struct FollowOptions {
  /// Runs on the client's executor after a change, with the newest snapshot. Calls never overlap, and changes
  /// that arrive during a call are combined into the next call. It does not run for the initial values.
  std::function<void(const SettingsSnapshot&)> on_change = {};
  /// Reports a malformed value or a key outside the prefix, on the thread that called the getter. Reports
  /// Settings::error() on the client's executor. The default prints the message on standard error.
  std::function<void(const Error&)> on_error = {};
  /// The largest total size of the keys and values. Above it, following fails with kLimitExceeded.
  std::size_t max_bytes = std::size_t{256} << 20;
  /// Stores the last valid settings. follow() starts from this file if the cluster is unavailable or has
  /// lost its data, or if the validation function rejects the current settings. Empty: no file.
  std::string cache_file = {};
};

namespace detail {
/// A Result<std::any> would take an error for a value.
struct UntypedValue {
  std::any pointer;
};
using UntypedValidator = std::function<Result<UntypedValue>(const SettingsSnapshot&)>;
template <typename Validate>
using ValidatedType = typename std::invoke_result_t<Validate&, const SettingsSnapshot&>::value_type;
}  // namespace detail

/// Follows the keys of a prefix, and never exposes a part of a transaction. Reads come from memory, so they
/// do not block and keep working during an outage. After a compaction or a restore, the prefix is read again.
/// If the cluster has lost its data and has no key under a prefix, that prefix keeps its last keys.
/// In a forked child the values stay as they were at the fork. Thread: any, several at once.
class [[nodiscard]] Settings {
 public:
  Settings(Settings&&) noexcept;
  Settings& operator=(Settings&&) noexcept;
  /// Waits for a running on_change. No on_change runs afterwards.
  ~Settings();

  /// Use one snapshot to read several keys consistently.
  SettingsSnapshot snapshot() const;
  /// The time since a member with a leader last confirmed the copy. Normally at most about a second.
  milliseconds age() const;
  /// True if the settings come from the cache file, an update was rejected, the cluster has lost them, or
  /// age() is above 3 s.
  bool is_stale() const;
  /// Why the validation function rejected the latest update. Empty after it has accepted an update.
  std::optional<Error> rejection() const;
  /// Waits until the values are newer than `seen`, for at most `limit`. Returns: the current snapshot.
  SettingsSnapshot wait_for_change(const SettingsSnapshot& seen, milliseconds limit) const;
  /// Why the updates have stopped. The last values stay readable. kPermissionDenied lasts until the
  /// permission is granted again. Other errors are permanent.
  std::optional<Error> error() const;

  /// The check that follow() makes after an empty read, for a program that reads keys itself. Returns: true
  /// if the cluster's history lacks `seen` and did not begin with a restore.
  static Result<bool> is_history_lost(Client& client, HistoryPosition seen);

  // Each of these reads the current snapshot.
  std::uint64_t revision() const { return snapshot().revision(); }
  std::optional<std::string> find(std::string_view key) const { return snapshot().find(key); }
  std::optional<std::string> layer_of(std::string_view key) const { return snapshot().layer_of(key); }
  std::string get_string(std::string_view key, std::string_view fallback) const {
    return snapshot().get_string(key, fallback);
  }
  std::int64_t get_int(std::string_view key, std::int64_t fallback) const {
    return snapshot().get_int(key, fallback);
  }
  double get_double(std::string_view key, double fallback) const {
    return snapshot().get_double(key, fallback);
  }
  bool get_bool(std::string_view key, bool fallback) const { return snapshot().get_bool(key, fallback); }
  milliseconds get_duration(std::string_view key, milliseconds fallback) const {
    return snapshot().get_duration(key, fallback);
  }

 protected:
  static Result<Settings> open(Client& client, FollowedKeys keys, detail::UntypedValidator validate,
                               FollowOptions options);

 private:
  friend class CallbackClient;
  friend class Client;
  class Impl;
  explicit Settings(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// Settings that a function `Result<T> validate(const SettingsSnapshot&)` has accepted. The function runs
/// inside follow() for the first copy, and on the client's executor after each change.
///
/// The function rejects a snapshot by returning an error, by throwing, or by reading a malformed value. All
/// getters then keep returning the last valid settings. If there are none, follow() fails with
/// kInvalidArgument.
template <typename T>
class [[nodiscard]] ValidatedSettings : public Settings {
 public:
  /// The function's value for the current snapshot. Never null, and unaffected by later updates.
  std::shared_ptr<const T> value() const { return snapshot().template value<T>(); }

 private:
  friend class CallbackClient;
  friend class Client;
  explicit ValidatedSettings(Settings settings) : Settings(std::move(settings)) {}

  static detail::UntypedValidator untyped(std::function<Result<T>(const SettingsSnapshot&)> validate) {
    return [validate = std::move(validate)](const SettingsSnapshot& candidate) {
      return validate(candidate).map(
          [](T value) { return detail::UntypedValue{std::make_shared<const T>(std::move(value))}; });
    };
  }
  static Result<ValidatedSettings> typed(Result<Settings> opened) {
    return std::move(opened).map([](Settings settings) { return ValidatedSettings(std::move(settings)); });
  }
  static Result<ValidatedSettings> open(Client& client, FollowedKeys keys,
                                        std::function<Result<T>(const SettingsSnapshot&)> validate,
                                        FollowOptions options) {
    return typed(Settings::open(client, std::move(keys), untyped(std::move(validate)), std::move(options)));
  }
};

}  // namespace holdfast::client
