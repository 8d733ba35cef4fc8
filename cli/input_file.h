#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <cstdint>
#include "holdfast/result.h"

/// Files that users give to commands.
namespace holdfast::cli {

/// What a user gave cannot be used.
inline tl::unexpected<client::Error> invalid(std::string message) {
  return tl::unexpected(client::Error{client::Errc::kInvalidArgument, std::move(message)});
}

constexpr const char* kStandardInput = "-";

/// All bytes of a file; kStandardInput is one, too. Errors: kInvalidArgument, the end of a sentence that
/// begins with the path.
client::Result<std::string> read_bytes(const std::string& path, std::size_t most_bytes = SIZE_MAX);

/// The text that an editor shows, however it was saved: UTF-8 without a byte order mark, lines that end with
/// "\n". Errors: kInvalidArgument, as above; it is not UTF-8, or UTF-16 with a mark.
client::Result<std::string> decode_text(std::string_view bytes);

/// Both. Errors: with the path.
client::Result<std::string> read_text(const std::string& path);

/// An error about a line of a text: "line 3: <what>".
client::Error error_at(std::size_t line, const std::string& what);

}  // namespace holdfast::cli
