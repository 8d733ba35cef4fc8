#include "cli/quoted_text.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>

#include "base/text.h"
#include "base/unicode.h"
#include "cli/input_file.h"

namespace holdfast::cli {

namespace {

struct CodeRange {
  std::uint32_t first;
  std::uint32_t last;
};

/// Besides the control characters: marks that turn the direction of what follows, and ends of lines.
constexpr CodeRange kNotShown[] = {{0x7F, 0x9F},     {0x200E, 0x200F}, {0x2028, 0x202E},
                                   {0x2066, 0x2069}, {0xFEFF, 0xFEFF}, {0xFFF9, 0xFFFB}};
/// Marks that stand on the character before them.
constexpr CodeRange kWithoutWidth[] = {{0x0300, 0x036F}, {0x200B, 0x200D}, {0xFE00, 0xFE0F}};
/// East Asian characters and pictures.
constexpr CodeRange kWide[] = {{0x1100, 0x115F},   {0x2E80, 0x303E},   {0x3041, 0xA4CF},  {0xAC00, 0xD7A3},
                               {0xF900, 0xFAFF},   {0xFE30, 0xFE6F},   {0xFF00, 0xFF60},  {0xFFE0, 0xFFE6},
                               {0x1F300, 0x1F64F}, {0x1F900, 0x1F9FF}, {0x20000, 0x3FFFD}};

template <std::size_t count>
bool is_in(const CodeRange (&ranges)[count], std::uint32_t code) {
  return std::any_of(std::begin(ranges), std::end(ranges),
                     [code](const CodeRange& range) { return range.first <= code && code <= range.last; });
}

bool is_shown(std::string_view character) {
  const std::uint32_t code = first_code_point(character);
  return code >= 0x20 && !is_in(kNotShown, code);
}

/// `escaped`: characters that are written with a backslash although they could be shown.
std::string with_escapes(std::string_view bytes, std::string_view escaped) {
  std::string text;
  while (!bytes.empty()) {
    const std::size_t length = character_length(bytes);
    const std::string_view character = bytes.substr(0, std::max<std::size_t>(length, 1));
    bytes.remove_prefix(character.size());
    const char byte = character[0];
    if (byte == '\n') {
      text += "\\n";
    } else if (byte == '\r') {
      text += "\\r";
    } else if (byte == '\t') {
      text += "\\t";
    } else if (escaped.find(byte) != std::string_view::npos) {
      text += {'\\', byte};
    } else if (length != 0 && is_shown(character)) {
      text += character;
    } else {
      for (const char one : character) {
        const auto value = static_cast<unsigned char>(one);
        text += "\\x" + hex(value, 2);
      }
    }
  }
  return text;
}

bool is_all_shown(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t length = character_length(bytes);
    if (length == 0 || !is_shown(bytes.substr(0, length))) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

std::optional<unsigned> hexadecimal(char digit) {
  if (digit >= 'A' && digit <= 'F') digit = static_cast<char>(digit - 'A' + 'a');
  const std::size_t value = std::string_view("0123456789abcdef").find(digit);
  return value == std::string_view::npos ? std::nullopt : std::optional(static_cast<unsigned>(value));
}

/// Reads what follows a backslash.
client::Result<char> take_escaped(std::string_view& rest) {
  const char name = rest.empty() ? '\0' : rest.front();
  if (!rest.empty()) rest.remove_prefix(1);
  constexpr std::string_view kNames = "nrt\"\\";
  constexpr std::string_view kMeant = "\n\r\t\"\\";
  const std::size_t which = kNames.find(name);
  if (which != std::string_view::npos) return kMeant[which];
  if (name != 'x') {
    return invalid(
        R"(invalid escape: use \n, \t, \r, \", \xNN, or \\ for a backslash; or use single quotes)");
  }
  const auto high = rest.empty() ? std::nullopt : hexadecimal(rest[0]);
  const auto low = rest.size() < 2 ? std::nullopt : hexadecimal(rest[1]);
  if (!high || !low) return invalid("\\x needs two hexadecimal digits, as in \\x1b");
  rest.remove_prefix(2);
  return static_cast<char>(*high << 4U | *low);
}

}  // namespace

bool is_plain_text(std::string_view bytes) {
  const auto is_control = [](char byte) {
    return static_cast<unsigned char>(byte) < 0x20 && byte != '\t' && byte != '\n' && byte != '\r';
  };
  return std::none_of(bytes.begin(), bytes.end(), is_control) && is_utf8(bytes);
}

std::string in_quotes(std::string_view bytes) { return '"' + with_escapes(bytes, "\"\\") + '"'; }

std::string printable(std::string_view bytes) {
  // A tab does no harm to a line.
  std::string without_tabs(bytes);
  std::replace(without_tabs.begin(), without_tabs.end(), '\t', ' ');
  return is_all_shown(without_tabs) ? std::string(bytes) : in_quotes(bytes);
}

std::string printable_excerpt(std::string_view bytes) { return printable(abbreviated(bytes)); }

std::string key_text(std::string_view key) {
  const bool misleads = key.starts_with('"') || key.find(" =") != std::string_view::npos;
  return misleads ? in_quotes(key) : printable(key);
}

std::string value_text(std::string_view value) {
  const bool looks_escaped = value.starts_with('"') && value.find('\\') != std::string_view::npos;
  return looks_escaped ? in_quotes(value) : printable(value);
}

std::string one_line(std::string_view message) { return with_escapes(message, ""); }

std::string exact(std::string_view bytes) {
  const bool is_plain = !bytes.empty() && bytes.front() != '"' && bytes.front() != ' ' && bytes.back() != ' ';
  return is_plain && is_all_shown(bytes) ? std::string(bytes) : in_quotes(bytes);
}

std::string excerpt(std::string_view bytes, std::size_t begin, std::size_t characters) {
  std::size_t end = begin;
  for (std::size_t count = 0; end < bytes.size() && count < characters; ++count) {
    end += std::max<std::size_t>(character_length(bytes.substr(end)), 1);
  }
  return (begin == 0 ? "" : "...") + exact(bytes.substr(begin, end - begin)) +
         (end < bytes.size() ? "..." : "");
}

std::size_t begin_of_difference(std::string_view one, std::string_view other, std::size_t characters) {
  constexpr std::size_t kShownBefore = 10;
  const auto difference = std::mismatch(one.begin(), one.end(), other.begin(), other.end()).first;
  auto place = static_cast<std::size_t>(difference - one.begin());
  if (place <= std::max(characters / 2, kShownBefore)) return 0;
  place -= kShownBefore;
  while (place > 0 && (static_cast<unsigned char>(one[place]) & 0xC0U) == 0x80U) --place;
  return place;
}

std::string_view typographic_quote(std::string_view text) {
  for (const std::string_view quote :
       {"\u201C", "\u201D", "\u201E", "\u2018", "\u2019", "\u201A", "\u00AB", "\u00BB"}) {
    if (text.starts_with(quote)) return text.substr(0, quote.size());
  }
  return {};
}

client::Result<std::string> take_quoted(std::string_view& rest) {
  rest.remove_prefix(1);
  std::string text;
  while (!rest.empty()) {
    const char byte = rest.front();
    rest.remove_prefix(1);
    if (byte == '"') return text;
    if (byte != '\\') {
      text += byte;
      continue;
    }
    const auto meant = take_escaped(rest);
    if (!meant) return tl::unexpected(meant.error());
    text += *meant;
  }
  return invalid("the closing \" is missing");
}

std::size_t columns(std::string_view text) {
  std::size_t count = 0;
  while (!text.empty()) {
    const std::string_view character = text.substr(0, std::max<std::size_t>(character_length(text), 1));
    const std::uint32_t code = first_code_point(character);
    count += is_in(kWithoutWidth, code) ? 0 : is_in(kWide, code) ? 2 : 1;
    text.remove_prefix(character.size());
  }
  return count;
}

}  // namespace holdfast::cli
