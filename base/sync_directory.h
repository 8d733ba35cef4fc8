#pragma once

#include <filesystem>
#include <system_error>

namespace holdfast {

/// Makes the directory's entries durable. Succeeds without an effect if the file system cannot sync a
/// directory, as many network file systems cannot, or if the directory is writable but not readable. A data
/// directory needs the guarantee, so it must not use this function.
std::error_code sync_directory_if_supported(const std::filesystem::path& directory);

}  // namespace holdfast
