#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Consul reads a filter's values with Go's syntax. Each function returns none for invalid input.
namespace holdfast::rpc::consul::filtering {

/// Decodes the text between two double quotes.
std::optional<std::string> unescape_string(std::string_view text);
/// Accepts a sign, and the prefixes 0x, 0b, 0o and 0 (octal).
std::optional<std::int64_t> parse_integer(std::string_view text);
std::optional<bool> parse_boolean(std::string_view text);
/// Splits a JSON pointer such as "/Meta/a~1b" into its parts. Ref: RFC 6901.
std::optional<std::vector<std::string>> parse_pointer(std::string_view text);

}  // namespace holdfast::rpc::consul::filtering
