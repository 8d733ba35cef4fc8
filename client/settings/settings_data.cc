#include "client/settings/settings_data.h"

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
  if (key.starts_with(source.prefix)) return data.find(key);
  const std::string problem = "setting \"" + abbreviated(key) + "\" is outside the followed prefix \"" +
                              abbreviated(source.prefix) + "\"";
  if (is_being_validated(data)) {
    running_validation->reject(problem + "; pass the full key");
  } else if (!source.is_foreign_key_reported.exchange(true)) {
    source.report({client::Errc::kInvalidArgument, problem + ", so the default is used; pass the full key"});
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
  const auto problem = [&] { return "setting \"" + abbreviated(key) + "\" is not " + expected; };
  if (is_being_validated(data)) {
    running_validation->reject(problem());
  } else if (!setting->is_reported.exchange(true)) {
    data.source->report({client::Errc::kInvalidArgument, problem() + ", so the default is used"});
  }
  return fallback;
}

}  // namespace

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

SettingsSnapshot::Data SettingsSnapshot::Data::with(const sdk::SettingChanges& changes,
                                                    std::uint64_t new_revision) const {
  Data next{source, new_revision, {}, bytes};
  next.entries.reserve(entries.size() + changes.size());
  auto rest = entries.begin();
  for (const auto& [key, setting] : changes) {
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
  for (const sdk::SharedSetting& setting : data_->entries)
    all.emplace_hint(all.end(), setting->key, setting->value);
  return all;
}

std::optional<std::string> SettingsSnapshot::find(std::string_view key) const {
  const sdk::SharedSetting setting = sdk::look_up_setting(*data_, key);
  return setting ? std::optional(setting->value) : std::nullopt;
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
