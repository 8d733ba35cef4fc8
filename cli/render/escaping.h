#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

/// Character tests and escaping that several syntaxes share.
namespace holdfast::cli {

inline bool is_one_of(char byte, std::string_view bytes) {
  return bytes.find(byte) != std::string_view::npos;
}

inline bool has_any(std::string_view text, std::string_view bytes) {
  return text.find_first_of(bytes) != std::string_view::npos;
}

inline bool is_name_byte(char byte) {
  return std::isalnum(static_cast<unsigned char>(byte)) != 0 || byte == '_';
}

/// Whether the text is not empty and consists of letters, digits, underscores and `marks`.
inline bool is_word_of(std::string_view text, std::string_view marks) {
  return !text.empty() && std::ranges::all_of(text, [marks](char byte) {
    return is_name_byte(byte) || is_one_of(byte, marks);
  });
}

inline std::string with_backslashes(std::string_view value, std::string_view special) {
  std::string text;
  for (const char byte : value) {
    if (is_one_of(byte, special)) text += '\\';
    text += byte;
  }
  return text;
}

/// Writes `apostrophe` for each single quote. Adds the quotes unless `open_quote` is already a single quote.
inline std::string in_single_quotes(std::string_view value, char open_quote, std::string_view apostrophe) {
  std::string text;
  for (const char& byte : value) text += byte == '\'' ? apostrophe : std::string_view(&byte, 1);
  return open_quote == '\'' ? text : "'" + text + "'";
}

// Reasons to reject a value.
constexpr const char* kFollowsBackslash = "directly follows a backslash, which would break its quoting";
constexpr const char* kEndsComment = "contains a newline, which would end the comment";
constexpr const char* kExtendsVariable =
    "would become part of the preceding variable's name: write that variable as ${name}";
constexpr const char* kInsideSubstitution = "is inside a substitution: assign it to a variable first";

}  // namespace holdfast::cli
