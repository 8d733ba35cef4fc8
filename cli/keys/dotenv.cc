#include "cli/keys/dotenv.h"

#include <algorithm>
#include <cstddef>

#include "base/unicode.h"
#include "cli/input_file.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

constexpr std::string_view kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_";
constexpr std::string_view kNameCharacters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789.-";
constexpr std::string_view kNeedNoQuotes =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789.-/:@%+,=";
constexpr std::string_view kEscapedInShells = "\"\\$`";
constexpr std::string_view kBlanks = " \t";

/// As all readers of such files understand it.
std::string quoted_value(const std::string& value) {
  if (value.find_first_not_of(kNeedNoQuotes) == std::string::npos) return value;
  if (value.find('\'') == std::string::npos) return "'" + value + "'";
  std::string text = "\"";
  for (const char letter : value) {
    if (kEscapedInShells.find(letter) != std::string_view::npos) text += '\\';
    text += letter;
  }
  return text + "\"";
}

class Reader {
 public:
  explicit Reader(std::string_view text) : rest_(text) {}

  client::Result<KeySet> read() {
    Definitions definitions;
    while (skip_to_name()) {
      const std::size_t line = line_;
      std::string_view name = take_until("=\n");
      name = name.substr(0, name.find_last_not_of(kBlanks) + 1);
      if (name.starts_with("export ")) name.remove_prefix(name.find_first_not_of(kBlanks, 6));
      if (!is_variable_name(name) || !rest_.starts_with('=')) {
        return line_error(
            line, "\"" + printable_excerpt(name) +
                      "\" is not followed by =, or is not a valid name (letters, digits, _, . and -)");
      }
      take(1);
      const auto value = read_value();
      if (!value) return tl::unexpected(value.error());
      if (auto added = definitions.add(line, name, *value); !added) return tl::unexpected(added.error());
    }
    return definitions.take();
  }

 private:
  std::string_view take(std::size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    line_ += static_cast<std::size_t>(std::count(taken.begin(), taken.end(), '\n'));
    return taken;
  }
  std::string_view take_until(std::string_view characters) {
    return take(std::min(rest_.find_first_of(characters), rest_.size()));
  }
  void take_blanks() { take(std::min(rest_.find_first_not_of(kBlanks), rest_.size())); }

  /// Returns: false at the end.
  bool skip_to_name() {
    while (true) {
      take_blanks();
      if (rest_.starts_with('#')) take_until("\n");
      if (rest_.empty()) return false;
      if (rest_.front() != '\n') return true;
      take(1);
    }
  }

  client::Result<std::string> read_value() {
    take_blanks();
    const std::size_t line = line_;
    const std::string_view typographic = typographic_quote(rest_);
    if (!typographic.empty())
      return line_error(line, "replace the typographic quote " + std::string(typographic) + " with \" or '");
    if (!rest_.starts_with('\'') && !rest_.starts_with('"')) {
      std::string_view value = take_until("\n");
      value = value.substr(0, std::min(value.find(" #"), value.find("\t#")));
      return std::string(value.starts_with('#') ? "" : value.substr(0, value.find_last_not_of(kBlanks) + 1));
    }
    std::string value;
    while (rest_.starts_with('\'') || rest_.starts_with('"')) {  // adjacent parts, as in 'it'"'"'s'
      if (auto appended = append_quoted(value, line); !appended) return tl::unexpected(appended.error());
    }
    take_blanks();
    if (!rest_.empty() && rest_.front() != '\n' && rest_.front() != '#') {
      return line_error(line_, "unexpected text after the closing quote");
    }
    return value;
  }

  client::Result<void> append_quoted(std::string& value, std::size_t line) {
    const char quote = take(1).front();
    while (true) {
      value += take_until(quote == '"' ? "\"\\" : "'");
      if (rest_.empty()) return line_error(line, std::string("the closing ") + quote + " is missing");
      if (value.size() > kValueLimit.bytes) return line_error(line, "the value " + too_large(kValueLimit));
      if (take(1).front() == quote) return {};
      value += escaped();
    }
  }

  /// What a backslash in double quotes begins. Before other characters it is one.
  std::string escaped() {
    const std::string_view letter = take(1);
    if (letter == "n") return "\n";
    if (letter == "r") return "\r";
    if (letter == "t") return "\t";
    const bool is_itself = !letter.empty() && kEscapedInShells.find(letter.front()) != std::string_view::npos;
    return (is_itself ? "" : "\\") + std::string(letter);
  }

  std::string_view rest_;
  std::size_t line_ = 1;
};

}  // namespace

bool is_variable_name(std::string_view text) {
  return !text.empty() && kLetters.find(text.front()) != std::string_view::npos &&
         text.find_first_not_of(kNameCharacters) == std::string_view::npos;
}

client::Result<std::string> to_dotenv(const KeySet& keys) {
  std::string text;
  for (const auto& [key, value] : keys.values) {
    const bool is_value = is_plain_text(value) && value.find('\r') == std::string::npos;
    if (!is_variable_name(key) || !is_value) {
      const std::string shown = "key " + printable(keys.prefix.value_or("") + key);
      return invalid(
          shown +
          (is_value ? " is not a valid dotenv name: only letters, digits, _, . and - may follow the prefix"
                    : " has a value that is not text, which dotenv does not support") +
          "; use --format json");
    }
    text += key + "=" + quoted_value(value) + "\n";
  }
  return text;
}

client::Result<KeySet> parse_dotenv(std::string_view text) { return Reader(text).read(); }

namespace {

/// Docker and kubectl refuse longer ones.
constexpr std::size_t kLongestLine = 64 * 1024 - 1;

/// Why a line cannot hold it; null: it can.
const char* fault_of(std::string_view name, std::string_view value) {
  if (!is_variable_name(name)) {
    return "is not a valid env-file name: only letters, digits, _, . and - may follow the prefix";
  }
  if (value.find_first_of("\r\n") != std::string_view::npos)
    return "has a multi-line value, which env-files do not support";
  if (value.find('\0') != std::string_view::npos || !is_utf8(value)) return "has a value that is not text";
  if (name.size() + 1 + value.size() > kLongestLine) return "exceeds docker's limit of 64 KiB per line";
  return nullptr;
}

}  // namespace

client::Result<std::string> to_env_file(const KeySet& keys) {
  std::string text;
  for (const auto& [name, value] : keys.values) {
    if (const char* const fault = fault_of(name, value)) {
      return invalid("key " + printable(keys.prefix.value_or("") + name) + " " + fault +
                     "; use --format json");
    }
    text += name + "=" + value + "\n";
  }
  return text;
}

client::Result<KeySet> parse_env_file(std::string_view text) {
  Definitions definitions;
  for (std::size_t number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.empty() || line.starts_with('#')) continue;
    const std::string_view name = line.substr(0, line.find('='));
    if (name.size() == line.size() || !is_variable_name(name)) {
      return line_error(number, "expected NAME=VALUE, where NAME consists of letters, digits, _, . and -");
    }
    if (auto added = definitions.add(number, name, line.substr(name.size() + 1)); !added)
      return tl::unexpected(added.error());
  }
  return definitions.take();
}

}  // namespace holdfast::cli
