#include "cli/input_file.h"

#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <optional>
#include <utility>

#include "base/read_file.h"
#include "base/text.h"
#include "base/unicode.h"
#include "cli/output.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

/// Requires: it is not UTF-8.
std::size_t first_wrong_line(std::string_view bytes) {
  std::size_t line = 1;
  while (const std::size_t length = character_length(bytes)) {
    if (bytes.front() == '\n') ++line;
    bytes.remove_prefix(length);
  }
  return line;
}

constexpr std::size_t kUnicodeEscapeLength = 6;

/// Parses "\uXXXX" at the start of `text`.
std::optional<char16_t> utf16_unit(std::string_view text) {
  if (text.size() < kUnicodeEscapeLength || !text.starts_with("\\u")) return std::nullopt;
  std::uint16_t unit = 0;
  const char* const end = text.data() + kUnicodeEscapeLength;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

}  // namespace

std::size_t append_unicode_escape(std::string& text, std::string_view input) {
  const std::optional<char16_t> first = utf16_unit(input);
  if (!first) return 0;
  const bool starts_pair = *first >= 0xD800 && *first < 0xDC00;
  std::u16string units(1, *first);
  if (starts_pair) units += utf16_unit(input.substr(kUnicodeEscapeLength)).value_or(0);
  return append_utf16(text, units) ? units.size() * kUnicodeEscapeLength : 0;
}

std::string too_large(const InputLimit& limit) {
  return "is larger than " + size_text(limit.bytes) + ", " + limit.explanation;
}

client::Result<std::string> read_bytes(const std::string& path, const InputLimit& limit) {
  auto bytes = path == kStandardInput ? read_to_end(STDIN_FILENO, limit.bytes) : read_file(path, limit.bytes);
  if (bytes) return *std::move(bytes);
  if (bytes.error() == EFBIG) return invalid(too_large(limit));
  return invalid("cannot be read: " + std::string(std::strerror(bytes.error())));
}

client::Result<std::string> normalize_text(std::string bytes) {
  auto text = decode_text_file(std::move(bytes));
  if (!text) return invalid(std::move(text.error().message));
  if (text->contains('\0')) return invalid("is not text; save it as UTF-8");
  return *std::move(text);
}

client::Result<void> check_utf8(std::string_view text) {
  if (is_utf8(text)) return {};
  return invalid("contains invalid UTF-8 on line " + std::to_string(first_wrong_line(text)) +
                 "; save it as UTF-8");
}

client::Result<std::string> decode_text(std::string bytes) {
  return normalize_text(std::move(bytes)).and_then([](std::string text) {
    return check_utf8(text).map([&text] { return std::move(text); });
  });
}

client::Result<std::string> read_text(const std::string& path, const InputLimit& limit) {
  auto text = read_bytes(path, limit).and_then(decode_text);
  if (!text) {
    const std::string name = path == kStandardInput ? "standard input" : printable(path);
    text.error().message = name + " " + text.error().message;
  }
  return text;
}

client::Error error_at(std::size_t line, const std::string& what) {
  return {client::Errc::kInvalidArgument, "line " + std::to_string(line) + ": " + what};
}

}  // namespace holdfast::cli
