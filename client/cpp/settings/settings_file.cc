#include "client/cpp/settings/settings_file.h"

#include <endian.h>

#include <array>
#include <cstring>
#include <string_view>
#include <utility>

#include "client/cpp/cache/envelope.h"

namespace holdfast::sdk {

namespace {

// DO NOT CHANGE: docs/internals/formats/resolver.md.
constexpr CacheFormat kSettingsCache{
    .magic = {'H', 'F', 'S', 'E', 'T', 'T', 'S', '1'}, .writer = "follow()", .checks_owner = true};

void append_with_length(std::string& body, std::string_view text) {
  const std::uint32_t length = htole32(text.size());
  body.append(reinterpret_cast<const char*>(&length), sizeof length).append(text);
}

std::string identity_of(const SettingsSource& source) {
  if (!source.has_layers) return source.prefixes.front();
  std::string identity("\0layers", sizeof "layers");
  for (const std::string& prefix : source.prefixes) append_with_length(identity, prefix);
  return identity;
}

/// Returns: false if `rest` is too short.
bool take_with_length(std::string_view& rest, std::string& text) {
  std::uint32_t length = 0;
  if (rest.size() < sizeof length) return false;
  std::memcpy(&length, rest.data(), sizeof length);
  text = rest.substr(sizeof length, le32toh(length));
  rest.remove_prefix(sizeof length + text.size());
  return text.size() == le32toh(length);
}

using PositionWords = std::array<std::uint64_t, 2>;

std::string encode_position(client::HistoryPosition position) {
  const PositionWords words{htole64(position.revision), htole64(position.epoch)};
  return {reinterpret_cast<const char*>(words.data()), sizeof words};
}

/// Requires: `bytes` has the size of PositionWords.
client::HistoryPosition decode_position(std::string_view bytes) {
  PositionWords words{};
  std::memcpy(words.data(), bytes.data(), sizeof words);
  return {le64toh(words[0]), le64toh(words[1])};
}

}  // namespace

Result<ConfirmedSettings> read_settings_file(const std::string& path,
                                             const std::shared_ptr<const SettingsSource>& source) {
  const auto envelope = read_envelope(path, kSettingsCache);
  if (!envelope) return fail(envelope.error());
  std::string_view rest = envelope->body;
  std::string prefix;
  if (!take_with_length(rest, prefix)) return unusable_cache(path, "is corrupt");
  if (prefix != identity_of(*source)) return unusable_cache(path, "belongs to another prefix");
  SettingChanges entries;
  client::HistoryPosition seen{envelope->origin};
  while (!rest.empty()) {
    client::KeyValue entry;
    if (!take_with_length(rest, entry.key) || !take_with_length(rest, entry.value))
      return unusable_cache(path, "is corrupt");
    const auto setting = std::make_shared<Setting>(std::move(entry));
    const SharedSetting replaced = std::exchange(entries[setting->key], setting);
    if (replaced && replaced->value.size() == sizeof(PositionWords)) seen = decode_position(replaced->value);
  }
  const auto data = std::make_shared<SettingsData>(SettingsData{source}.with(entries, envelope->origin));
  data->seen = seen;
  return ConfirmedSettings{data, from_cache_time(envelope->current_at)};
}

Result<void> write_settings_file(const std::string& path, const ConfirmedSettings& settings) {
  CacheEnvelope envelope{settings.data->revision, to_cache_time(settings.current_at)};
  append_with_length(envelope.body, identity_of(*settings.data->source));
  // The position is an additional value of the first key. Older readers keep only the last value of a key.
  if (!settings.data->entries.empty()) {
    append_with_length(envelope.body, settings.data->entries.front()->key);
    append_with_length(envelope.body, encode_position(settings.data->seen));
  }
  for (const SharedSetting& setting : settings.data->entries) {
    append_with_length(envelope.body, setting->key);
    append_with_length(envelope.body, setting->value);
  }
  return write_envelope(path, kSettingsCache, envelope);
}

}  // namespace holdfast::sdk
