#include "base/unicode.h"

#include <utf8.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <utility>

namespace holdfast {

namespace {

constexpr std::string_view kUtf16LittleEndianMark = "\xFF\xFE";
constexpr std::string_view kUtf16BigEndianMark = "\xFE\xFF";

/// Requires: the size of `bytes` is even.
std::u16string utf16_units(std::string_view bytes, std::endian order) {
  std::u16string units(bytes.size() / 2, u'\0');
  bytes.copy(reinterpret_cast<char*>(units.data()), bytes.size());
  if (order != std::endian::native) std::ranges::transform(units, units.begin(), std::byteswap<char16_t>);
  return units;
}

std::string with_unix_newlines(std::string text) {
  std::size_t kept = std::min(text.find('\r'), text.size());
  for (std::size_t at = kept; at < text.size(); ++at) {
    const bool is_pair = text[at] == '\r' && at + 1 < text.size() && text[at + 1] == '\n';
    if (!is_pair) text[kept++] = text[at] == '\r' ? '\n' : text[at];
  }
  text.resize(kept);
  return text;
}

}  // namespace

std::size_t character_length(std::string_view bytes) {
  // The first byte of a sequence has as many leading ones as the sequence has bytes.
  const auto length = static_cast<std::size_t>(std::countl_one(static_cast<unsigned char>(bytes.front())));
  if (length == 0) return 1;
  return is_utf8(bytes.substr(0, length)) ? length : 0;
}

bool is_utf8(std::string_view bytes) { return utf8::is_valid(bytes.begin(), bytes.end()); }

char32_t first_code_point(std::string_view text) { return utf8::unchecked::peek_next(text.begin()); }

bool append_code_point(std::string& text, std::uint32_t code) {
  try {
    utf8::append(code, std::back_inserter(text));
    return true;
  } catch (const utf8::invalid_code_point&) {
    return false;
  }
}

bool append_utf16(std::string& text, std::u16string_view units) {
  const std::size_t size = text.size();
  try {
    utf8::utf16to8(units.begin(), units.end(), std::back_inserter(text));
    return true;
  } catch (const utf8::invalid_utf16&) {
    text.resize(size);
    return false;
  }
}

bool starts_with_byte_order_mark(std::string_view text) {
  return utf8::starts_with_bom(text.begin(), text.end());
}

std::string_view without_byte_order_mark(std::string_view text) {
  return text.substr(starts_with_byte_order_mark(text) ? std::size(utf8::bom) : 0);
}

Result<std::string> decode_text_file(std::string bytes) {
  const bool is_big_endian = bytes.starts_with(kUtf16BigEndianMark);
  if (is_big_endian || bytes.starts_with(kUtf16LittleEndianMark)) {
    const std::endian order = is_big_endian ? std::endian::big : std::endian::little;
    std::string text;
    if (bytes.size() % 2 != 0 || !append_utf16(text, utf16_units(bytes, order))) {
      return fail(Errc::kInvalidArgument,
                  "starts with a UTF-16 byte order mark but is not valid UTF-16; save it as UTF-8");
    }
    bytes = std::move(text);
  }
  bytes.erase(0, bytes.size() - without_byte_order_mark(bytes).size());
  return with_unix_newlines(std::move(bytes));
}

}  // namespace holdfast
