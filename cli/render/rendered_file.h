#pragma once

#include <filesystem>
#include <functional>
#include <string>

#include "holdfast/result.h"

namespace holdfast::cli {

/// The file that a path stands for, also through a link to one that does not exist yet.
/// Errors: kInvalidArgument: it is no regular file, or its folder is missing.
client::Result<std::filesystem::path> file_behind(const std::filesystem::path& path);

using CheckCandidate = std::function<client::Result<void>(const std::string& candidate)>;

/// Replaces the file in one step, if `content` differs and `check` takes the new one. It keeps its owner and
/// mode; a new one has what the umask allows. Returns: whether it was replaced.
/// Errors: kInvalidArgument, and those of `check`; the file is then as it was.
client::Result<bool> update_file(const std::filesystem::path& path, const std::string& content,
                                 const CheckCandidate& check);

/// A marker file, .NAME.reload next to the file, records that the file has not been reloaded since it was
/// replaced. Set it before the replacement, which also makes the marker durable.
/// Errors: kInvalidArgument.
client::Result<void> set_reload_marker(const std::filesystem::path& path);
bool has_reload_marker(const std::filesystem::path& path);
void clear_reload_marker(const std::filesystem::path& path);

/// The path .NAME`suffix` next to file_behind(path). Empty if that fails.
std::filesystem::path hidden_sibling(const std::filesystem::path& path, const std::string& suffix);

}  // namespace holdfast::cli
