#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <tl/expected.hpp>

namespace holdfast {

/// All that there is to read, or, if that is more than `most_bytes`, a little more than these. Errors: errno.
tl::expected<std::string, int> read_to_end(int descriptor, std::size_t most_bytes = SIZE_MAX);
tl::expected<std::string, int> read_file(const std::string& path, std::size_t most_bytes = SIZE_MAX);

}  // namespace holdfast
