#include "cli/keys/properties.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "cli/input_file.h"

namespace holdfast::cli {

namespace {

constexpr std::string_view kPropertySpaces = " \t\f";

bool is_property_space(char letter) { return kPropertySpaces.find(letter) != std::string_view::npos; }

std::string_view skip_property_spaces(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(kPropertySpaces), text.size()));
}

/// Removes the first line from `text`, and returns the line without its indentation.
std::string_view take_property_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return skip_property_spaces(line);
}

/// True if the backslash at the end is not itself escaped.
bool ends_with_escape(std::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

/// Returns: nullopt for an invalid \u escape. Requires: !ends_with_escape(text).
std::optional<std::string> unescape_property(std::string_view text) {
  constexpr std::string_view kNames = "tnrf";
  constexpr std::string_view kCharacters = "\t\n\r\f";
  std::string result;
  while (!text.empty()) {
    if (text.starts_with("\\u")) {
      const std::size_t length = append_unicode_escape(result, text);
      if (length == 0) return std::nullopt;
      text.remove_prefix(length);
    } else if (text.front() == '\\') {
      const std::size_t index = kNames.find(text[1]);
      result += index == std::string_view::npos ? text[1] : kCharacters[index];
      text.remove_prefix(2);
    } else {
      result += text.front();
      text.remove_prefix(1);
    }
  }
  return result;
}

/// Returns: the name and the value, still escaped.
std::pair<std::string_view, std::string_view> split_property(std::string_view line) {
  std::size_t end = 0;
  while (end < line.size() && line[end] != '=' && line[end] != ':' && !is_property_space(line[end]))
    end += line[end] == '\\' ? 2 : 1;
  std::string_view value = skip_property_spaces(line.substr(end));
  if (value.starts_with('=') || value.starts_with(':')) value = skip_property_spaces(value.substr(1));
  return {line.substr(0, end), value};
}

}  // namespace

client::Result<KeySet> parse_properties(std::string_view text) {
  Definitions definitions;
  std::size_t line_with_trailing_space = 0;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t first = number;
    std::string_view part = take_property_line(text);
    if (part.starts_with('#') || part.starts_with('!')) continue;
    std::string line;
    for (; ends_with_escape(part); ++number, part = take_property_line(text))
      line += part.substr(0, part.size() - 1);
    line += part;
    if (line.empty()) continue;
    const auto [escaped_name, escaped_value] = split_property(line);
    const auto name = unescape_property(escaped_name);
    const auto value = unescape_property(escaped_value);
    if (!name || !value) return line_error(first, R"(invalid \u escape; write \\ for a backslash)");
    if (auto added = definitions.add(first, *name, *value); !added) return tl::unexpected(added.error());
    if (line_with_trailing_space == 0 && !escaped_value.empty() && is_property_space(escaped_value.back()))
      line_with_trailing_space = number;
  }
  KeySet keys = definitions.take();
  if (line_with_trailing_space != 0) {
    keys.warnings.push_back("has trailing spaces, first on line " + std::to_string(line_with_trailing_space) +
                            "; they are part of the value, as in Java");
  }
  return keys;
}

}  // namespace holdfast::cli
