#include "client/settings/settings_file.h"

#include <endian.h>

#include <cstring>
#include <string_view>

#include "client/cache/envelope.h"

namespace holdfast::sdk {

namespace {

// DO NOT CHANGE: docs/internals/formats/resolver.md.
constexpr CacheFormat kSettingsCache{
    .magic = {'H', 'F', 'S', 'E', 'T', 'T', 'S', '1'}, .writer = "follow()", .checks_owner = true};

void append_with_length(std::string& body, std::string_view text) {
  const std::uint32_t length = htole32(text.size());
  body.append(reinterpret_cast<const char*>(&length), sizeof length).append(text);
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

}  // namespace

Result<ConfirmedSettings> read_settings_file(const std::string& path,
                                             const std::shared_ptr<const SettingsSource>& source) {
  const auto envelope = read_envelope(path, kSettingsCache);
  if (!envelope) return fail(envelope.error());
  std::string_view rest = envelope->body;
  std::string prefix;
  if (!take_with_length(rest, prefix)) return unusable_cache(path, "is corrupt");
  if (prefix != source->prefix) return unusable_cache(path, "belongs to another prefix");
  SettingChanges entries;
  while (!rest.empty()) {
    client::KeyValue entry;
    if (!take_with_length(rest, entry.key) || !take_with_length(rest, entry.value))
      return unusable_cache(path, "is corrupt");
    const auto setting = std::make_shared<Setting>(std::move(entry));
    entries[setting->key] = setting;
  }
  return ConfirmedSettings{
      std::make_shared<SettingsData>(SettingsData{source}.with(entries, envelope->origin)),
      from_cache_time(envelope->current_at)};
}

Result<void> write_settings_file(const std::string& path, const ConfirmedSettings& settings) {
  CacheEnvelope envelope{settings.data->revision, to_cache_time(settings.current_at)};
  append_with_length(envelope.body, settings.data->source->prefix);
  for (const SharedSetting& setting : settings.data->entries) {
    append_with_length(envelope.body, setting->key);
    append_with_length(envelope.body, setting->value);
  }
  return write_envelope(path, kSettingsCache, envelope);
}

}  // namespace holdfast::sdk
