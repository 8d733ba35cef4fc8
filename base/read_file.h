#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "base/result.h"

namespace holdfast {

/// Reads to the end of the input. Errors: errno, which is EFBIG if there is more than `max_bytes`.
std::expected<std::string, int> read_to_end(int descriptor, std::size_t max_bytes);
std::expected<std::string, int> read_file(const std::string& path,
                                          std::size_t max_bytes = std::size_t{1} << 20U);

/// The maximum size of the TOML file that --config names.
constexpr std::size_t kMaxConfigFileBytes = std::size_t{1} << 20U;
/// Call it before toml++ parses `text`. Errors: kInvalidArgument, a phrase that follows the file's name.
Result<void> check_toml_nesting(std::string_view text);

/// A password or a token as a file has it: the first line, without its end or a byte order mark.
/// Errors: kInvalidArgument, which names the file and nothing of its content.
Result<std::string> read_secret_file(const std::string& path);
/// Returns: the absolute path, with symbolic links unresolved so that a link can be replaced. Empty if the
/// file can be read only once, such as a pipe or "-".
std::string path_for_rereading(const std::string& path);

}  // namespace holdfast
