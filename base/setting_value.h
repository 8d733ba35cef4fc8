#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

/// Parses the values of settings, for the getters of the C++ library and for the server's rules. Each parser
/// accepts the complete text or nothing, in any locale.
namespace holdfast {

/// Removes a byte order mark and the surrounding whitespace, which the getters of all SDKs ignore.
std::string_view trimmed_setting(std::string_view value);

std::optional<std::int64_t> parse_int_setting(std::string_view text);
/// Accepts only finite numbers.
std::optional<double> parse_number_setting(std::string_view text);
std::optional<bool> parse_bool_setting(std::string_view text);

}  // namespace holdfast
