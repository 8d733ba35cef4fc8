#include "cli/input_file.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <optional>
#include <utility>

#include "base/read_file.h"
#include "base/text.h"
#include "cli/output.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

void append_utf8(std::string& text, std::uint32_t code) {
  const auto add = [&text](std::uint32_t byte) { text += static_cast<char>(byte); };
  if (code < 0x80) {
    add(code);
  } else if (code < 0x800) {
    add(0xC0 | code >> 6U);
    add(0x80 | (code & 0x3F));
  } else if (code < 0x10000) {
    add(0xE0 | code >> 12U);
    add(0x80 | (code >> 6U & 0x3F));
    add(0x80 | (code & 0x3F));
  } else {
    add(0xF0 | code >> 18U);
    add(0x80 | (code >> 12U & 0x3F));
    add(0x80 | (code >> 6U & 0x3F));
    add(0x80 | (code & 0x3F));
  }
}

namespace {

/// As Windows saves "Unicode". Returns: nullopt if it is not that.
std::optional<std::string> from_utf16(std::string_view bytes, bool is_big_endian) {
  std::string text;
  text.reserve(bytes.size() / 2 * 3);
  std::uint32_t high = 0;  // the first half of a pair
  for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
    const auto first = static_cast<unsigned char>(bytes[at]);
    const auto second = static_cast<unsigned char>(bytes[at + 1]);
    const std::uint32_t unit = is_big_endian ? first << 8U | second : second << 8U | first;
    const bool is_low = unit >= 0xDC00 && unit < 0xE000;
    if (is_low != (high != 0)) return std::nullopt;
    if (is_low) {
      append_utf8(text, 0x10000 + ((high - 0xD800) << 10U) + (unit - 0xDC00));
      high = 0;
    } else if (unit >= 0xD800 && unit < 0xDC00) {
      high = unit;
    } else {
      append_utf8(text, unit);
    }
  }
  return high == 0 && bytes.size() % 2 == 0 ? std::optional(std::move(text)) : std::nullopt;
}

std::string with_plain_line_ends(std::string text) {
  std::size_t kept = std::min(text.find('\r'), text.size());
  for (std::size_t at = kept; at < text.size(); ++at) {
    const bool is_pair = text[at] == '\r' && at + 1 < text.size() && text[at + 1] == '\n';
    if (!is_pair) text[kept++] = text[at] == '\r' ? '\n' : text[at];
  }
  text.resize(kept);
  return text;
}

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
std::optional<std::uint32_t> utf16_unit(std::string_view text) {
  if (text.size() < kUnicodeEscapeLength || !text.starts_with("\\u")) return std::nullopt;
  std::uint32_t unit = 0;
  const char* const end = text.data() + kUnicodeEscapeLength;
  return std::from_chars(text.data() + 2, end, unit, 16).ptr == end ? std::optional(unit) : std::nullopt;
}

}  // namespace

std::size_t append_unicode_escape(std::string& text, std::string_view input) {
  const std::optional<std::uint32_t> code = utf16_unit(input);
  if (!code) return 0;
  if (*code < 0xD800 || *code >= 0xE000) {
    append_utf8(text, *code);
    return kUnicodeEscapeLength;
  }
  const std::uint32_t low = utf16_unit(input.substr(kUnicodeEscapeLength)).value_or(0);
  if (*code >= 0xDC00 || low < 0xDC00 || low >= 0xE000) return 0;
  append_utf8(text, 0x10000 + ((*code - 0xD800) << 10U) + (low - 0xDC00));
  return 2 * kUnicodeEscapeLength;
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
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) {
    auto text = from_utf16(std::string_view(bytes).substr(2), bytes[0] == '\xFE');
    if (!text)
      return invalid("starts with a UTF-16 byte order mark but is not valid UTF-16; save it as UTF-8");
    return with_plain_line_ends(*std::move(text));
  }
  if (bytes.starts_with("\xEF\xBB\xBF")) bytes.erase(0, 3);
  if (bytes.find('\0') != std::string_view::npos) return invalid("is not text; save it as UTF-8");
  return with_plain_line_ends(std::move(bytes));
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
