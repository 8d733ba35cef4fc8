#include "base/json_string.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/text.h"
#include "base/unicode.h"

namespace holdfast {

namespace {

/// Whether the byte is printable ASCII that no style escapes.
bool is_plain_byte(unsigned char byte) { return byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\'; }

/// The same for eight bytes. A byte that is not plain sets its high bit in at least one of the terms.
bool is_plain_word(const char* bytes) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  std::uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof(word));
  const std::uint64_t unprintable = word | (word + kOnes) | (word - kOnes * ' ');
  const std::uint64_t special = ((word ^ (kOnes * '"')) - kOnes) | ((word ^ (kOnes * '\\')) - kOnes);
  return ((unprintable | special) & (kOnes * 0x80)) == 0;
}

/// The length of the prefix that needs no escapes. `keeps_unicode` includes valid characters from DEL upward.
std::size_t verbatim_length(std::string_view text, bool keeps_unicode) {
  constexpr std::size_t kWord = sizeof(std::uint64_t);
  for (std::size_t at = 0;;) {
    while (at + kWord <= text.size() && is_plain_word(text.data() + at)) at += kWord;
    while (at < text.size() && is_plain_byte(text[at])) ++at;
    if (at == text.size() || !keeps_unicode || static_cast<unsigned char>(text[at]) <= '~') return at;
    const std::size_t length = character_length(text.substr(at));
    if (length == 0) return at;
    at += length;
  }
}

void escape_as_code_point(unsigned char code, std::string& out) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  out += {'\\', 'u', '0', '0', kHexDigits[code >> 4U], kHexDigits[code & 0xfU]};
}

/// The number of bytes that one U+FFFD replaces: a truncated character, or else a single byte.
std::size_t invalid_sequence_length(std::string_view text) {
  for (std::size_t length = std::min<std::size_t>(text.size(), 3); length > 1; --length) {
    if (character_length(std::string(text.substr(0, length)) + "\x80\x80") != 0) return length;
  }
  return 1;
}

// Each of the following functions writes the first character of `text`, which is not verbatim, and returns
// the number of bytes that it has consumed. Zero rejects the text.

std::size_t escape_ascii(std::string_view text, std::string& out) {
  const char first = text.front();
  if (static_cast<unsigned char>(first) >= 0x80) return 0;
  if (first == '"' || first == '\\' || first == '\n') {
    out += '\\';
    out += first == '\n' ? 'n' : first;
  } else {
    escape_as_code_point(first, out);
  }
  return 1;
}

/// In a text with invalid UTF-8, responses use all of JSON's two-character escapes.
std::size_t escape_or_replace(std::string_view text, std::string& out) {
  if (const std::size_t at = std::string_view("\b\t\f\r").find(text.front()); at != std::string_view::npos) {
    out += {'\\', "btfr"[at]};
    return 1;
  }
  if (escape_ascii(text, out) != 0) return 1;
  out += "\ufffd";
  return invalid_sequence_length(text);
}

std::size_t escape_byte(std::string_view text, std::string& out) {
  out.append("\\\\x").append(hex(static_cast<unsigned char>(text.front()), 2));
  return 1;
}

std::size_t escape_for_server_log(std::string_view text, std::string& out) {
  const std::size_t length = character_length(text);
  if (length == 0) return escape_byte(text, out);
  if (length == 1) return escape_ascii(text, out);
  const std::string_view character = text.substr(0, length);
  const auto last = static_cast<unsigned char>(character.back());
  if (character.front() == '\xc2' && last < 0xa0) {  // the C1 control characters
    escape_as_code_point(last, out);
  } else if (character == "\u2028" || character == "\u2029") {
    out += character == "\u2028" ? "\\u2028" : "\\u2029";
  } else {
    out += character;
  }
  return length;
}

std::size_t escape_for_audit_log(std::string_view text, std::string& out) {
  if (text.starts_with("\\x")) return escape_byte(text, out);
  if (text.front() != '\n') return escape_for_server_log(text, out);
  escape_as_code_point('\n', out);
  return 1;
}

/// Returns false, with `out` unchanged, if `escape` rejects the text.
bool write_escaped(std::string_view text, std::string& out, bool keeps_unicode,
                   std::size_t (*escape)(std::string_view, std::string&)) {
  const std::size_t start = out.size();
  out += '"';
  while (true) {
    const std::size_t verbatim = verbatim_length(text, keeps_unicode);
    out.append(text.data(), verbatim);
    if (verbatim == text.size()) break;
    const std::size_t consumed = escape(text.substr(verbatim), out);
    if (consumed == 0) {
      out.resize(start);
      return false;
    }
    text.remove_prefix(verbatim + consumed);
  }
  out += '"';
  return true;
}

}  // namespace

bool write_json_string_if_utf8(std::string_view text, std::string& out) {
  return write_escaped(text, out, true, escape_ascii);
}

void write_json_string(std::string_view text, std::string& out, JsonStyle style) {
  if (style != JsonStyle::kApi) {
    write_escaped(text, out, false,
                  style == JsonStyle::kAuditLog ? escape_for_audit_log : escape_for_server_log);
  } else if (!write_json_string_if_utf8(text, out)) {
    write_escaped(text, out, true, escape_or_replace);
  }
}

}  // namespace holdfast
