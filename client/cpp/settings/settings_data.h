#pragma once

#include <any>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/settings.h"

namespace holdfast::sdk {

/// One value of one key.
struct Setting {
  explicit Setting(client::KeyValue entry) : key(std::move(entry.key)), value(std::move(entry.value)) {}
  std::size_t bytes() const { return key.size() + value.size(); }

  const std::string key;
  const std::string value;
  mutable std::atomic<bool> is_reported = false;  ///< as malformed
};
using SharedSetting = std::shared_ptr<const Setting>;  // owners: the snapshots in which the value is current
/// The new value of each changed key, or null for a deleted key.
using SettingChanges = std::map<std::string, SharedSetting>;

/// The part that all snapshots of one follow() share.
struct SettingsSource {
  void report(const client::Error& error) const;

  std::vector<std::string> prefixes;
  bool has_layers = false;  ///< the getters take names without the prefix
  std::string name;         ///< for messages
  std::function<void(const client::Error&)> on_error;
  mutable std::atomic<bool> is_foreign_key_reported = false;
};

}  // namespace holdfast::sdk

namespace holdfast::client {

struct SettingsSnapshot::Data {
  /// Returns: null if the key does not exist.
  sdk::SharedSetting find(std::string_view key) const;
  std::span<const sdk::SharedSetting> under(std::string_view prefix) const;
  /// The prefixes that have keys here, and none in `read`.
  std::vector<std::string> layers_missing_in(const Data& read) const;
  /// Adds the keys that `last` has under the prefixes, as `kept` layers.
  Data keeping(const Data& last, const std::vector<std::string>& prefixes) const;
  /// Takes time in proportion to the number of keys, but copies no value. A change replaces a kept layer.
  Data with(const sdk::SettingChanges& changes, std::uint64_t new_revision) const;

  std::shared_ptr<const sdk::SettingsSource> source = {};  // owners: see SettingsSource
  std::uint64_t revision = 0;
  std::vector<sdk::SharedSetting> entries = {};  ///< sorted by key
  std::size_t bytes = 0;                         ///< of all keys and values
  std::any value = {};                           ///< of the validation function
  HistoryPosition seen = {};                     ///< where the cluster had these keys
  /// The layers whose keys the cluster has lost. While there are any, `seen` stays in the lost history.
  std::vector<std::string> kept = {};
};

}  // namespace holdfast::client

namespace holdfast::sdk {

using SettingsData = client::SettingsSnapshot::Data;
using SharedSettings = std::shared_ptr<const SettingsData>;  // owners: see SettingsSnapshot

/// Errors: kInvalidArgument.
client::Result<void> check_layers(const client::FollowedKeys& keys);

/// Returns: `data` with the function's value, or `data` itself without a function. Errors: kInvalidArgument
/// if the function fails, throws or reads a malformed value.
client::Result<SharedSettings> validate_settings(const SharedSettings& data,
                                                 const client::detail::UntypedValidator& validate);

}  // namespace holdfast::sdk
