#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

/// UTF-8, and the decoding of text files.
namespace holdfast {

/// The length of the first character in bytes, or 0 if the bytes do not start with valid UTF-8. Overlong
/// forms and surrogates are invalid. Requires: `bytes` is not empty.
std::size_t character_length(std::string_view bytes);
bool is_utf8(std::string_view bytes);

/// The code point of the first character. Requires: character_length() is not 0.
char32_t first_code_point(std::string_view text);
/// Returns: false, without appending anything, if `code` is a surrogate or is above U+10FFFF.
bool append_code_point(std::string& text, std::uint32_t code);
/// Appends the text as UTF-8. Returns: false, without appending anything, if a surrogate is unpaired.
bool append_utf16(std::string& text, std::u16string_view units);

bool starts_with_byte_order_mark(std::string_view text);
std::string_view without_byte_order_mark(std::string_view text);

/// Decodes the content of a user's text file. A byte order mark selects UTF-16 or UTF-8, and is removed.
/// Without a mark, the encoding is not changed or checked. Every line ending becomes "\n".
/// Errors: kInvalidArgument, a phrase that follows the file's name.
Result<std::string> decode_text_file(std::string bytes);

}  // namespace holdfast
