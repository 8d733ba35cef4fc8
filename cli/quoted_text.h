#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "holdfast/result.h"

/// Users' text between text of ours. What a terminal would act on, or could not show, stands in double
/// quotes:
/// "\n", "\t", "\"", "\\", and "\xNN" for a byte.
namespace holdfast::cli {

/// UTF-8 without control characters, but for tabs and line ends.
bool is_plain_text(std::string_view bytes);

std::string in_quotes(std::string_view bytes);
/// On one line: as it is, or in quotes if it has control characters other than tabs, or is not UTF-8.
std::string printable(std::string_view bytes);
/// The same, and in quotes also if it is empty, has tabs or blanks at its ends, or begins with a quote: what
/// differs looks different.
std::string exact(std::string_view bytes);
/// For input that a message quotes: printable(), but only the start of a long text.
std::string printable_excerpt(std::string_view bytes);
/// The key and the value of a line "KEY = VALUE": as printable(), and in quotes also where the line could be
/// taken for that of another entry.
std::string key_text(std::string_view key);
std::string value_text(std::string_view value);
/// So many characters of a text from `begin` on, as exact(); "..." stands for the rest. `begin`: in bytes,
/// where a character begins.
std::string excerpt(std::string_view bytes, std::size_t begin, std::size_t characters);
/// From where two texts are to be shown, so many characters of each, to see how they differ. Returns: a place
/// in both where a character begins.
std::size_t begin_of_difference(std::string_view one, std::string_view other, std::size_t characters);

/// A message with its control characters escaped, without quotes around it.
std::string one_line(std::string_view message);

/// Reads a text in double quotes, as printable() writes it, at the front of `rest`, and goes past it.
/// Errors: kInvalidArgument, the end of a sentence.
client::Result<std::string> take_quoted(std::string_view& rest);

/// The quote at the front that a word processor has made of " or '; empty: there is none.
std::string_view typographic_quote(std::string_view text);

/// How many columns of a terminal the text takes.
std::size_t columns(std::string_view text);

}  // namespace holdfast::cli
