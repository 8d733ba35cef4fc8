#include "client/cpp/settings/settings_data.h"

#include <algorithm>
#include <cstdio>
#include <exception>
#include <optional>

#include "base/setting_value.h"
#include "base/text.h"

namespace holdfast::sdk {

void SettingsSource::report(const client::Error& error) const {
  if (on_error) return on_error(error);
  std::fprintf(stderr, "holdfast: %s\n", error.message.c_str());
}

namespace {

/// One call of a validation function. It keeps the first error, which may have caused the others.
struct Validation {
  void reject(std::string message) {
    if (!error) error = client::Error{client::Errc::kInvalidArgument, std::move(message)};
  }

  const SettingsData* data = nullptr;
  std::optional<client::Error> error = {};
};
/// Not a member of the snapshot, because the function's value may keep the snapshot and read it later.
thread_local Validation* running_validation = nullptr;

bool is_being_validated(const SettingsData& data) {
  return running_validation != nullptr && running_validation->data == &data;
}

bool is_before_key(const SharedSetting& setting, std::string_view key) { return setting->key < key; }

SharedSetting look_up_setting(const client::SettingsSnapshot::Data& data, std::string_view key) {
  const SettingsSource& source = *data.source;
  if (source.has_layers) {
    for (auto prefix = source.prefixes.rbegin(); prefix != source.prefixes.rend(); ++prefix) {
      if (SharedSetting setting = data.find(*prefix + std::string(key))) return setting;
    }
    const auto is_full_key = [&](const std::string& prefix) {
      return key.starts_with(prefix) && data.find(key);
    };
    if (std::ranges::none_of(source.prefixes, is_full_key)) return nullptr;
  } else if (key.starts_with(source.prefixes.front())) {
    return data.find(key);
  }
  const std::string problem = "setting \"" + abbreviated(key) +
                              (source.has_layers ? "\" starts with the prefix of a layer"
                                                 : "\" is outside the followed prefix " + source.name);
  const char* const fix = source.has_layers ? "; pass the name without the prefix" : "; pass the full key";
  if (is_being_validated(data)) {
    running_validation->reject(problem + fix);
  } else if (!source.is_foreign_key_reported.exchange(true)) {
    source.report({client::Errc::kInvalidArgument, problem + ", so the default is used" + fix});
  }
  return nullptr;
}

/// The report leaves out the value, which may be a secret.
template <typename T>
T read_setting(const client::SettingsSnapshot::Data& data, std::string_view key, T fallback,
               std::optional<T> (*parse)(std::string_view), const char* expected) {
  const SharedSetting setting = look_up_setting(data, key);
  if (!setting) return fallback;
  if (const std::optional<T> parsed = parse(trimmed_setting(setting->value))) return *parsed;
  const auto problem = [&] { return "setting \"" + abbreviated(setting->key) + "\" is not " + expected; };
  if (is_being_validated(data)) {
    running_validation->reject(problem());
  } else if (!setting->is_reported.exchange(true)) {
    data.source->report({client::Errc::kInvalidArgument, problem() + ", so the default is used"});
  }
  return fallback;
}

}  // namespace

client::Result<void> check_layers(const client::FollowedKeys& keys) {
  constexpr std::size_t kMaxLayers = 32;
  if (!keys.layers) return {};
  const auto invalid = [](const std::string& problem) {
    return tl::unexpected(client::Error{client::Errc::kInvalidArgument, "follow: " + problem});
  };
  std::vector<std::string> sorted = keys.layers->prefixes;
  if (sorted.empty() || sorted.size() > kMaxLayers)
    return invalid("there are " + std::to_string(sorted.size()) + " layers; pass from 1 to 32 prefixes");
  for (const std::string& prefix : sorted) {
    const char last = prefix.empty() ? '/' : prefix.back();
    if ((last >= '0' && last <= '9') || (last >= 'a' && last <= 'z') || (last >= 'A' && last <= 'Z'))
      return invalid("the layer \"" + abbreviated(prefix) + "\" does not end with a separator; add a slash");
  }
  std::ranges::sort(sorted);
  const auto outer = std::ranges::adjacent_find(
      sorted, [](const std::string& first, const std::string& next) { return next.starts_with(first); });
  if (outer == sorted.end()) return {};
  return invalid("the layer \"" + abbreviated(*outer) + "\" contains the layer \"" + abbreviated(outer[1]) +
                 "\"; use separate prefixes, such as pay/ and pay-canary/");
}

client::Result<SharedSettings> validate_settings(const SharedSettings& data,
                                                 const client::detail::UntypedValidator& validate) {
  if (!validate) return data;
  const auto accepted = std::make_shared<SettingsData>(*data);
  Validation validation{data.get()};
  Validation* const outer = std::exchange(running_validation, &validation);
  try {
    if (auto value = validate(client::SettingsSnapshot(data))) {
      accepted->value = std::move(value->pointer);
    } else {
      validation.reject(value.error().message);
    }
  } catch (const std::exception& failure) {
    validation.reject(failure.what());
  } catch (...) {
    validation.reject("the validation function threw an exception");
  }
  running_validation = outer;
  if (validation.error) return tl::unexpected(*std::move(validation.error));
  return SharedSettings(accepted);
}

}  // namespace holdfast::sdk

namespace holdfast::client {

sdk::SharedSetting SettingsSnapshot::Data::find(std::string_view key) const {
  const auto found = std::lower_bound(entries.begin(), entries.end(), key, sdk::is_before_key);
  return found != entries.end() && (*found)->key == key ? *found : nullptr;
}

std::span<const sdk::SharedSetting> SettingsSnapshot::Data::under(std::string_view prefix) const {
  const auto first = std::lower_bound(entries.begin(), entries.end(), prefix, sdk::is_before_key);
  return {first, std::partition_point(first, entries.end(), [prefix](const sdk::SharedSetting& setting) {
            return setting->key.starts_with(prefix);
          })};
}

std::vector<std::string> SettingsSnapshot::Data::layers_missing_in(const Data& read) const {
  std::vector<std::string> missing = source->prefixes;
  std::erase_if(missing, [&](const std::string& prefix) {
    return under(prefix).empty() || !read.under(prefix).empty();
  });
  return missing;
}

SettingsSnapshot::Data SettingsSnapshot::Data::keeping(const Data& last,
                                                       const std::vector<std::string>& prefixes) const {
  sdk::SettingChanges added;
  for (const std::string& prefix : prefixes) {
    for (const sdk::SharedSetting& setting : last.under(prefix)) added[setting->key] = setting;
  }
  Data next = with(added, revision);
  next.kept = prefixes;
  return next;
}

SettingsSnapshot::Data SettingsSnapshot::Data::with(const sdk::SettingChanges& changes,
                                                    std::uint64_t new_revision) const {
  Data next{source, new_revision, {}, bytes, {}, seen};
  sdk::SettingChanges with_replaced;
  for (const std::string& prefix : kept) {
    const auto first = changes.lower_bound(prefix);
    if (first == changes.end() || !first->first.starts_with(prefix)) {
      next.kept.push_back(prefix);
      continue;
    }
    if (with_replaced.empty()) with_replaced = changes;
    for (const sdk::SharedSetting& setting : under(prefix)) with_replaced.try_emplace(setting->key);
  }
  next.entries.reserve(entries.size() + changes.size());
  auto rest = entries.begin();
  for (const auto& [key, setting] : with_replaced.empty() ? changes : with_replaced) {
    const auto place = std::lower_bound(rest, entries.end(), key, sdk::is_before_key);
    next.entries.insert(next.entries.end(), rest, place);
    rest = place;
    if (rest != entries.end() && (*rest)->key == key) next.bytes -= (*rest++)->bytes();
    if (!setting) continue;
    next.bytes += setting->bytes();
    next.entries.push_back(setting);
  }
  next.entries.insert(next.entries.end(), rest, entries.end());
  return next;
}

std::uint64_t SettingsSnapshot::revision() const { return data_->revision; }
const std::any& SettingsSnapshot::untyped_value() const { return data_->value; }

std::map<std::string, std::string> SettingsSnapshot::values() const {
  std::map<std::string, std::string> all;
  for (const std::string& prefix : data_->source->prefixes) {
    for (const sdk::SharedSetting& setting : data_->under(prefix))
      all.insert_or_assign(all.end(), setting->key.substr(data_->source->has_layers ? prefix.size() : 0),
                           setting->value);
  }
  return all;
}

std::optional<std::string> SettingsSnapshot::find(std::string_view key) const {
  const sdk::SharedSetting setting = sdk::look_up_setting(*data_, key);
  return setting ? std::optional(setting->value) : std::nullopt;
}

std::optional<std::string> SettingsSnapshot::layer_of(std::string_view key) const {
  const sdk::SharedSetting setting = sdk::look_up_setting(*data_, key);
  if (!setting) return std::nullopt;
  return *std::ranges::find_if(data_->source->prefixes,
                               [&](const std::string& prefix) { return setting->key.starts_with(prefix); });
}

std::string SettingsSnapshot::get_string(std::string_view key, std::string_view fallback) const {
  return find(key).value_or(std::string(fallback));
}

std::int64_t SettingsSnapshot::get_int(std::string_view key, std::int64_t fallback) const {
  return sdk::read_setting(*data_, key, fallback, parse_int_setting, "a 64-bit decimal integer");
}

double SettingsSnapshot::get_double(std::string_view key, double fallback) const {
  return sdk::read_setting(*data_, key, fallback, parse_number_setting, "a finite number such as 0.25");
}

bool SettingsSnapshot::get_bool(std::string_view key, bool fallback) const {
  return sdk::read_setting(*data_, key, fallback, parse_bool_setting,
                           "true, false, yes, no, on, off, 1 or 0");
}

milliseconds SettingsSnapshot::get_duration(std::string_view key, milliseconds fallback) const {
  return sdk::read_setting(*data_, key, fallback, parse_duration_or_seconds,
                           "a duration such as 500ms, 10s or 1m30s");
}

}  // namespace holdfast::client
