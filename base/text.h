#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

/// Texts and the digits of bytes.
namespace holdfast {

/// For quoting input in a message: at most `max_bytes` of `text`, followed by "..." if there is more. Never
/// splits a UTF-8 character.
std::string abbreviated(std::string_view text, std::size_t max_bytes = 128);

/// At most `max_bytes` of `bytes` as UTF-8. Zero bytes and invalid bytes become question marks.
std::string utf8_prefix(std::string_view bytes, std::size_t max_bytes);

std::string joined(const std::vector<std::string>& parts, std::string_view separator);
/// Without blanks and line ends around it.
std::string_view trimmed(std::string_view text);
/// Ignores the case of ASCII letters.
bool equals_ignoring_case(std::string_view a, std::string_view b);
/// The parts between commas, trimmed; empty ones too.
std::vector<std::string> split_list(std::string_view text);
/// The name that somebody probably meant who typed this: it is a slip or two away, or begins so.
std::optional<std::string> closest(std::string_view typed, const std::vector<std::string>& names);

/// Takes a time that does not tell where they differ.
bool is_same_secret(std::string_view one, std::string_view other);

/// In lower case, with so many digits at least.
std::string hex(std::uint64_t number, std::size_t digits = 1);

void write_base64(std::string_view bytes, std::string& out);
/// Takes both alphabets, with or without padding, on one line or several. Returns: false if the text is not
/// base64; `out` has a part of it then.
bool read_base64(std::string_view text, std::string& out);

/// Reads numbers with their units, the largest first: "1500ms", "1.5s", "1m30s", "1h", "7d".
/// Returns: nullopt for anything else, including a fraction of a millisecond.
std::optional<milliseconds> parse_duration(std::string_view text);
/// The same, and a number alone is seconds.
std::optional<milliseconds> parse_duration_or_seconds(std::string_view text);

/// As short as it can be said exactly, in the same form.
std::string duration_text(milliseconds duration);

/// A size for a message, rounded down: "512 B", "1.5 KiB", "307 MiB".
std::string size_text(std::uint64_t bytes);

}  // namespace holdfast
