#include "cli/render/rendered_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "base/read_file.h"
#include "cli/input_file.h"
#include "cli/new_file.h"

namespace holdfast::cli {

namespace {

constexpr const char* kReloadMarkerSuffix = ".reload";

/// A file that the proxy may not read would be worse than an old one.
client::Result<void> give_access(NewFile& candidate, const std::filesystem::path& path) {
  struct stat old {};
  if (stat(path.c_str(), &old) != 0) {
    const mode_t mask = umask(0);
    umask(mask);
    chmod(candidate.temporary_name().c_str(), 0666 & ~mask);
    return {};
  }
  if (candidate.keep_access()) return {};
  return invalid(
      "cannot preserve its owner and group: run as root, or as the file's owner and a member of its group");
}

}  // namespace

client::Result<std::filesystem::path> file_behind(const std::filesystem::path& path) {
  namespace fs = std::filesystem;
  constexpr int kMostLinks = 40;
  std::error_code error;
  fs::path file = fs::absolute(path, error);
  for (int links = 0; fs::is_symlink(file, error); ++links) {
    if (links == kMostLinks) return invalid("its symbolic links form a loop");
    file = file.parent_path() / fs::read_symlink(file, error);
  }
  if (fs::exists(file, error) && !fs::is_regular_file(file, error))
    return invalid("it is not a regular file");
  const fs::path folder = fs::canonical(file.parent_path(), error);
  if (error) return invalid("its directory " + file.parent_path().string() + ": " + error.message());
  return folder / file.filename();
}

client::Result<bool> update_file(const std::filesystem::path& path, const std::string& content,
                                 const CheckCandidate& check) {
  const auto file = file_behind(path);
  if (!file) return tl::unexpected(file.error());
  if (const auto old = read_file(*file, content.size()); old && *old == content) return false;
  NewFile candidate(*file);
  return candidate.create(NewFile::Name::kHidden)
      .and_then([&] { return give_access(candidate, *file); })
      .and_then([&] { return candidate.write(content); })
      .and_then([&] { return check(candidate.temporary_name()); })
      .and_then([&] { return candidate.commit(); })
      .map([] { return true; });
}

client::Result<void> set_reload_marker(const std::filesystem::path& path) {
  const std::filesystem::path marker = hidden_sibling(path, kReloadMarkerSuffix);
  const int descriptor = open(marker.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
  if (descriptor >= 0) {
    close(descriptor);
  } else if (const int error = errno; error != EEXIST) {
    return invalid("cannot create " + marker.string() + ": " + std::generic_category().message(error));
  }
  return {};
}

bool has_reload_marker(const std::filesystem::path& path) {
  return access(hidden_sibling(path, kReloadMarkerSuffix).c_str(), F_OK) == 0;
}

void clear_reload_marker(const std::filesystem::path& path) {
  unlink(hidden_sibling(path, kReloadMarkerSuffix).c_str());
}

std::filesystem::path hidden_sibling(const std::filesystem::path& path, const std::string& suffix) {
  const auto file = file_behind(path);
  return file ? file->parent_path() / ("." + file->filename().string() + suffix) : std::filesystem::path();
}

}  // namespace holdfast::cli
