#pragma once

#include <tl/expected.hpp>

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/result.h"

namespace holdfast {

/// All that there is to read, or, if that is more than `most_bytes`, a little more than these. Errors: errno.
tl::expected<std::string, int> read_to_end(int descriptor, std::size_t most_bytes = SIZE_MAX);
tl::expected<std::string, int> read_file(const std::string& path, std::size_t most_bytes = SIZE_MAX);

/// A password or a token as a file has it: the first line, without its end or a byte order mark.
/// Errors: kInvalidArgument, which names the file and nothing of its content.
Result<std::string> read_secret_file(const std::string& path);

}  // namespace holdfast
