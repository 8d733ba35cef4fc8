#include "cli/keys/properties.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "cli/input_file.h"
#include "cli/keys/spring_profiles.h"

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

class PropertiesReader {
 public:
  client::Result<FileDocuments> read(std::string_view text) {
    for (std::size_t number = 1; !text.empty(); ++number) {
      const std::size_t first = number;
      const bool is_indented = is_property_space(text.front());
      std::string_view part = take_property_line(text);
      if (part.starts_with('#') || part.starts_with('!')) {
        read_comment(part, number, is_indented);
        continue;
      }
      previous_comment_ = 0;
      std::string line;
      for (; ends_with_escape(part); ++number, part = take_property_line(text))
        line += part.substr(0, part.size() - 1);
      line += part;
      if (line.empty()) continue;
      if (auto added = add(line, first, number); !added) return tl::unexpected(added.error());
    }
    end_document();
    return std::move(documents_);
  }

 private:
  /// Spring ignores a separator next to another comment, because it can be the border of a heading.
  void read_comment(std::string_view comment, std::size_t line, bool is_indented) {
    const bool is_separator =
        comment.substr(1, 3) == "---" && skip_property_spaces(comment.substr(4)).empty();
    if (is_separator) separator_line_ = line;
    if (comment.find("---") != std::string_view::npos) dashes_line_ = line;
    starts_document_ =
        documents_.empty() || (is_separator && !is_indented && comment.front() != previous_comment_);
    if (!starts_document_) previous_comment_ = comment.front();
  }

  client::Result<void> add(std::string_view line, std::size_t first, std::size_t last) {
    if (std::exchange(starts_document_, false)) {
      end_document();
      documents_.push_back({first});
    }
    const auto [escaped_name, escaped_value] = split_property(line);
    const auto name = unescape_property(escaped_name);
    const auto value = unescape_property(escaped_value);
    if (!name || !value) return line_error(first, R"(invalid \u escape; write \\ for a backslash)");
    if (++keys_ > kMaxImportKeys) return too_many_keys();
    if (!escaped_value.empty() && is_property_space(escaped_value.back()) && trailing_space_line_ == 0)
      trailing_space_line_ = last;
    // Dashes above a condition, as in "# ---" or "#--- dev", were meant as a separator too.
    if (const std::size_t dashes = std::exchange(dashes_line_, 0); dashes != 0 && is_activation_key(*name))
      documents_.back().ignored_separator = separator_line_ = dashes;
    auto added = definitions_.add(first, *name, *value);
    if (separator_line_ == 0) return added;
    if (!added)
      return invalid(added.error().message + "; the file " + describe_ignored_separator(separator_line_));
    if (documents_.back().ignored_separator == 0) documents_.back().ignored_separator = separator_line_;
    return {};
  }

  void end_document() {
    separator_line_ = dashes_line_ = 0;
    if (documents_.empty()) return;
    documents_.back().values = definitions_.take().values;
    if (const std::size_t line = std::exchange(trailing_space_line_, 0); line != 0) {
      documents_.back().warnings.push_back("has trailing spaces, first on line " + std::to_string(line) +
                                           "; they are part of the value, as in Java");
    }
  }

  FileDocuments documents_;
  std::size_t keys_ = 0;
  bool starts_document_ = true;  // the next name does
  char previous_comment_ = 0;    // the first character of the previous line, if that line is a comment
  // Of the current document. A line number of 0 means none.
  Definitions definitions_;
  std::size_t separator_line_ = 0;
  std::size_t dashes_line_ = 0;  // of a comment with "---" since the previous name
  std::size_t trailing_space_line_ = 0;
};

}  // namespace

client::Result<FileDocuments> parse_properties(std::string_view text) {
  return PropertiesReader().read(text);
}

}  // namespace holdfast::cli
