#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "holdfast/result.h"

/// Files that users give to commands.
namespace holdfast::cli {

/// What a user gave cannot be used.
inline tl::unexpected<client::Error> invalid(std::string message) {
  return tl::unexpected(client::Error{client::Errc::kInvalidArgument, std::move(message)});
}

constexpr const char* kStandardInput = "-";

struct InputLimit {
  std::size_t bytes = 0;
  const char* explanation = "";  ///< follows "is larger than 1 MiB, " in the error message
};

/// The message for input above the limit. It follows the name of the input.
std::string too_large(const InputLimit& limit);

/// All bytes of a file; kStandardInput is one, too. Errors: kInvalidArgument, the end of a sentence that
/// begins with the path.
client::Result<std::string> read_bytes(const std::string& path, const InputLimit& limit);

/// The text that an editor shows, however it was saved: UTF-8 without a byte order mark, lines that end with
/// "\n". Errors: kInvalidArgument, as above; it is not UTF-8, or UTF-16 with a mark.
client::Result<std::string> decode_text(std::string bytes);
/// As decode_text(), but keeps bytes that are not UTF-8.
client::Result<std::string> normalize_text(std::string bytes);
/// Errors: kInvalidArgument, as above, with the first line that is not UTF-8.
client::Result<void> check_utf8(std::string_view text);

/// read_bytes() and decode_text(). Errors: with the path.
client::Result<std::string> read_text(const std::string& path, const InputLimit& limit);

/// Appends the character of the escape \uXXXX, or of a surrogate pair of such escapes, at the start of
/// `input`. Returns: the length of the escape, or 0 if the escape is invalid.
std::size_t append_unicode_escape(std::string& text, std::string_view input);

/// An error about a line of a text: "line 3: <what>".
client::Error error_at(std::size_t line, const std::string& what);

}  // namespace holdfast::cli
