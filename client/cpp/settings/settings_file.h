#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "client/cpp/settings/settings_data.h"

/// The cache file of follow(): docs/internals/formats/resolver.md. These calls block.
namespace holdfast::sdk {

struct ConfirmedSettings {
  SharedSettings data = {};
  Instant current_at = {};  ///< when the data was last known to be current

  bool operator==(const ConfirmedSettings&) const = default;
};

/// Errors: kInvalidArgument, with the reason why the file is unusable.
Result<ConfirmedSettings> read_settings_file(const std::string& path,
                                             const std::shared_ptr<const SettingsSource>& source);
/// Replaces the file atomically.
Result<void> write_settings_file(const std::string& path, const ConfirmedSettings& settings);

}  // namespace holdfast::sdk
