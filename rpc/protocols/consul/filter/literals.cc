#include "rpc/protocols/consul/filter/literals.h"

#include <charconv>
#include <limits>

#include "base/unicode.h"

namespace holdfast::rpc::consul::filtering {

namespace {

std::optional<std::uint64_t> parse_digits(std::string_view digits, int base) {
  std::uint64_t number = 0;
  const char* end = digits.data() + digits.size();
  const auto parsed = std::from_chars(digits.data(), end, number, base);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(number) : std::nullopt;
}

/// `text` starts after the backslash. Returns: the length of the escape sequence, or 0 if it is invalid.
std::size_t append_escape(std::string_view text, std::string& out) {
  if (text.empty()) return 0;
  const char kind = text.front();
  if (const std::size_t at = std::string_view("abfnrtv\\").find(kind); at != std::string_view::npos) {
    out += "\a\b\f\n\r\t\v\\"[at];
    return 1;
  }
  const bool is_unicode = kind == 'u' || kind == 'U';
  const bool is_hex = is_unicode || kind == 'x';
  const std::size_t length = kind == 'U' ? 9 : kind == 'u' ? 5 : 3;
  if (text.size() < length) return 0;
  const auto code =
      is_hex ? parse_digits(text.substr(1, length - 1), 16) : parse_digits(text.substr(0, length), 8);
  if (!code) return 0;
  if (is_unicode) return append_code_point(out, static_cast<std::uint32_t>(*code)) ? length : 0;
  out += static_cast<char>(*code);
  return *code <= 0xFF ? length : 0;
}

}  // namespace

std::optional<std::string> unescape_string(std::string_view text) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\n') return std::nullopt;
    if (text[at] != '\\') {
      out += text[at];
      continue;
    }
    const std::size_t length = append_escape(text.substr(at + 1), out);
    if (length == 0) return std::nullopt;
    at += length;
  }
  return out;
}

std::optional<std::int64_t> parse_integer(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  int base = 10;
  if (text.size() > 1 && text[0] == '0') {
    const std::size_t prefix = std::string_view("xXbBoO").find(text[1]);
    base = prefix < 2 ? 16 : prefix < 4 ? 2 : 8;
    if (prefix != std::string_view::npos) text.remove_prefix(2);
  }
  const auto magnitude = parse_digits(text, base);
  constexpr std::uint64_t kLargest = std::numeric_limits<std::int64_t>::max();
  if (!magnitude || *magnitude > kLargest + (is_negative ? 1 : 0)) return std::nullopt;
  return static_cast<std::int64_t>(is_negative ? 0 - *magnitude : *magnitude);
}

std::optional<bool> parse_boolean(std::string_view text) {
  for (const char* word : {"true", "True", "TRUE", "t", "T", "1"}) {
    if (text == word) return true;
  }
  for (const char* word : {"false", "False", "FALSE", "f", "F", "0"}) {
    if (text == word) return false;
  }
  return std::nullopt;
}

std::optional<std::vector<std::string>> parse_pointer(std::string_view text) {
  if (!text.starts_with('/')) return std::nullopt;
  std::vector<std::string> path;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '/') {
      path.emplace_back();
    } else if (text[at] != '~') {
      path.back() += text[at];
    } else {
      if (++at == text.size() || (text[at] != '0' && text[at] != '1')) return std::nullopt;
      path.back() += text[at] == '0' ? '~' : '/';
    }
  }
  return path;
}

}  // namespace holdfast::rpc::consul::filtering
