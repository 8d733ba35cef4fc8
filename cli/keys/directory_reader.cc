#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "cli/input_file.h"
#include "cli/keys/key_directory.h"
#include "cli/output.h"
#include "cli/quoted_text.h"

/// read_directory(): from the files of a directory to keys.
namespace holdfast::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxDirectoryDepth = 256;
/// With two links to the next level in each directory, the number of paths doubles at every level.
constexpr std::size_t kMaxDirectoryLinks = 10'000;

bool is_inside(const fs::path& path, const fs::path& directory) {
  const fs::path relative = path.lexically_relative(directory);
  return !relative.empty() && *relative.begin() != "..";
}

class DirectoryReader {
 public:
  /// `root`: canonical.
  explicit DirectoryReader(fs::path root)
      : root_(std::move(root)), is_mounted_(fs::is_symlink(fs::symlink_status(root_ / "..data"))) {}

  client::Result<KeySet> read() {
    if (auto done = read(root_, ""); !done) return tl::unexpected(done.error());
    return std::move(keys_);
  }

 private:
  /// `directory`: canonical. `begin`: what keys of there begin with.
  client::Result<void> read(const fs::path& directory, const std::string& begin) {
    if (std::find(open_.begin(), open_.end(), directory) != open_.end()) {
      return invalid("contains " + printable_excerpt(begin) + ", a symbolic link that forms a loop");
    }
    if (open_.size() > kMaxDirectoryDepth) {
      return invalid("is nested more than " + std::to_string(kMaxDirectoryDepth) +
                     " levels deep; use --format json for such keys");
    }
    if (++directories_ > kMaxImportKeys) {
      return invalid("contains more than " + std::to_string(kMaxImportKeys) + " directories, " +
                     kImportLimit.explanation);
    }
    open_.push_back(directory);
    std::error_code error;
    client::Result<void> done;
    for (auto entry = fs::directory_iterator(directory, error); !error && entry != fs::end(entry);
         entry.increment(error)) {
      const std::string name = entry->path().filename().string();
      // Kubernetes keeps the files of a ConfigMap there, and links to them.
      const bool is_behind_links = is_mounted_ && begin.empty() && name.starts_with("..");
      if (is_version_control(name) || is_behind_links) continue;
      if (done = add(*entry, begin + name); !done) return done;
    }
    open_.pop_back();
    if (error)
      return invalid("cannot be read: " + (begin.empty() ? "" : printable_excerpt(begin) + ": ") +
                     error.message());
    return done;
  }

  client::Result<void> add(const fs::directory_entry& entry, const std::string& key) {
    const auto wrong = [&key](const std::string& what) {
      return invalid("contains " + printable_excerpt(key) + ", " + what);
    };
    std::error_code error;
    fs::path path = entry.path();
    if (entry.is_symlink(error)) {
      path = fs::canonical(entry.path(), error);
      if (error) return wrong("a broken symbolic link");
      if (!is_inside(path, root_))
        return wrong("a symbolic link that points outside the directory; replace the link with the file");
      if (fs::is_directory(path, error) && ++directory_links_ > kMaxDirectoryLinks) {
        return invalid("contains more than " + std::to_string(kMaxDirectoryLinks) +
                       " symbolic links to directories; remove the links");
      }
    }
    if (fs::is_directory(path, error)) return read(path, key + "/");
    if (!fs::is_regular_file(path, error)) return wrong("which is not a regular file");
    if (const auto size = fs::file_size(path, error); !error && size > kValueLimit.bytes) {
      return wrong("whose size is " + size_text(size) + "; the limit for a value is " +
                   size_text(kValueLimit.bytes));
    }
    auto content = read_bytes(path.string(), kValueLimit);
    if (!content) return wrong("which " + content.error().message);
    bytes_ += key.size() + content->size();
    if (bytes_ > kImportLimit.bytes) return invalid(too_large(kImportLimit));
    if (auto fits = check_import_entry(keys_, key, *content); !fits) return fits;
    keys_.values.emplace(key, std::move(*content));
    return {};
  }

  const fs::path root_;
  const bool is_mounted_;
  std::vector<fs::path> open_;  // the directory that is being read, and those around it
  KeySet keys_;
  std::size_t bytes_ = 0;
  std::size_t directories_ = 0;
  std::size_t directory_links_ = 0;
};

}  // namespace

client::Result<KeySet> read_directory(const std::string& path) {
  std::error_code error;
  if (!fs::is_directory(path, error)) return invalid("is not a directory");
  fs::path root = fs::canonical(path, error);
  if (error) return invalid("cannot be read: " + error.message());
  return DirectoryReader(std::move(root)).read();
}

}  // namespace holdfast::cli
