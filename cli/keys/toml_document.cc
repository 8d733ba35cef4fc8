#include <toml++/toml.h>

#include <algorithm>
#include <cstddef>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "base/unicode.h"
#include "cli/keys/document.h"
#include "cli/quoted_text.h"

/// TOML, read with toml++.
namespace holdfast::cli {

namespace {

/// Returns: the position of the last character of the string or comment that starts at `at`.
std::size_t end_of_toml_text(std::string_view text, std::size_t at) {
  const char quote = text[at];
  if (quote == '#') return std::min(text.find('\n', at), text.size()) - 1;
  const bool is_multiline = text.substr(at, 3) == std::string(3, quote);
  const std::string closer(is_multiline ? 3 : 1, quote);
  for (at += closer.size(); at < text.size() && !text.substr(at).starts_with(closer); ++at) {
    if (quote == '"' && text[at] == '\\') ++at;
  }
  // The content of a multi-line string can end with quotes.
  return (is_multiline ? std::min(text.find_first_not_of(quote, at), text.size()) : at + 1) - 1;
}

/// toml++ recurses for each part of a dotted name, and searches a list of all tables for each table that a
/// name mentions. Both are bounded here, before toml++ parses the text.
client::Result<void> check_toml_names(std::string_view text) {
  constexpr std::size_t kMaxTableMentions = 100'000;
  std::size_t depth = 0;
  std::size_t dots = 0;  // in the current name or value
  std::size_t mentions = 0;
  bool is_in_value = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char letter = text[at];
    if (letter == '#' || letter == '"' || letter == '\'') at = end_of_toml_text(text, at);
    if (letter == '.') ++dots;
    if (letter == '[' || letter == '{') ++depth;
    if ((letter == ']' || letter == '}') && depth > 0) --depth;
    if (depth > kMaxDocumentDepth || dots > kMaxDocumentDepth)
      return nesting_error(1 + static_cast<std::size_t>(std::ranges::count(text.substr(0, at), '\n')));
    if (letter == '=') mentions += dots;
    if (letter == ']' && !is_in_value) mentions += dots + 1;
    if (letter == '=') is_in_value = true;
    if (letter == '\n' && depth == 0) is_in_value = false;
    if (letter == '=' || letter == ']' || letter == ',' || letter == '\n') dots = 0;
  }
  if (mentions <= kMaxTableMentions) return {};
  return invalid("names tables more than " + std::to_string(kMaxTableMentions) +
                 " times in headers and dotted keys; split the file");
}

class TomlReader {
 public:
  explicit TomlReader(std::string_view text) {
    for (const char byte : text) {
      if ((static_cast<unsigned char>(byte) & 0xC0U) != 0x80U) columns_ += byte;
      if (byte == '\n') line_starts_.push_back(columns_.size());
    }
  }

  client::Result<KeySet> read(const toml::table& table, ListStyle lists) {
    return add(table).and_then([&] { return document_.to_keys(lists); });
  }

 private:
  using Kind = DocumentNode::Kind;

  client::Result<void> add(Kind kind, const toml::source_region& source, std::string_view text = {}) {
    return document_.add(kind, source.begin.line, std::string(text)).map([](DocumentNode*) {});
  }

  client::Result<void> add(const toml::node& node) {
    if (!node.is_table() && !node.is_array()) {
      const bool is_literal = node.is_number() || node.is_boolean();
      return add(is_literal ? Kind::kLiteral : Kind::kString, node.source(), scalar_text(node));
    }
    auto added = add(node.is_table() ? Kind::kMap : Kind::kList, node.source());
    if (const toml::table* const table = node.as_table()) {
      for (const auto& [name, value] : *table) {
        if (added) added = add(Kind::kString, name.source(), name.str());
        if (added) added = add(value);
      }
    } else {
      for (const toml::node& element : *node.as_array()) {
        if (added) added = add(element);
      }
    }
    return added ? document_.close().map([](DocumentNode*) {}) : added;
  }

  /// An integer is decimal, so that the SDKs can read 0xFF and 1_000.
  std::string scalar_text(const toml::node& node) const {
    if (const auto* const text = node.as_string()) return text->get();
    if (const auto* const integer = node.as_integer()) return std::to_string(integer->get());
    if (const auto* const boolean = node.as_boolean()) return boolean->get() ? "true" : "false";
    if (node.is_floating_point()) return float_text(node.source().begin);
    std::ostringstream text;
    if (const auto* const date = node.as_date()) text << date->get();
    if (const auto* const time = node.as_time()) text << time->get();
    if (const auto* const date_time = node.as_date_time()) text << date_time->get();
    return text.str();
  }

  /// Copied from the file, because a double would turn 1.10 into 1.1.
  std::string float_text(const toml::source_position& begin) const {
    std::size_t start = line_starts_[begin.line - 1] + begin.column - 1;
    if (columns_[start] == '+') ++start;
    std::string text =
        columns_.substr(start, columns_.find_first_not_of("0123456789+-._eEinfa", start) - start);
    std::erase(text, '_');
    return text;
  }

  std::string columns_;  // the first byte of each character, because toml++ counts columns in characters
  std::vector<std::size_t> line_starts_ = {0};
  Document document_;
};

}  // namespace

client::Result<KeySet> parse_toml(std::string_view text, ListStyle lists) {
  // toml++ would skip a second byte order mark without counting its column.
  while (starts_with_byte_order_mark(text)) text = without_byte_order_mark(text);
  if (auto bounded = check_toml_names(text); !bounded) return tl::unexpected(bounded.error());
  try {
    return TomlReader(text).read(toml::parse(text), lists);
  } catch (const toml::parse_error& error) {
    const std::string what = one_line(abbreviated(error.description(), 200));
    return invalid("is not valid TOML: " + error_at(error.source().begin.line, what).message);
  }
}

}  // namespace holdfast::cli
