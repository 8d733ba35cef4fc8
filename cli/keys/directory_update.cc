#include <filesystem>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "cli/input_file.h"
#include "cli/keys/key_directory.h"
#include "cli/new_file.h"
#include "cli/quoted_text.h"

/// update_directory(): brings the files of a directory up to date with the keys.
namespace holdfast::cli {

namespace {

namespace fs = std::filesystem;

class DirectoryUpdate {
 public:
  DirectoryUpdate(fs::path root, const KeySet& keys) : root_(std::move(root)), keys_(keys) {}

  client::Result<void> run(const WasKey& was_key) {
    auto done = look(was_key);
    for (auto key = keys_.values.begin(); done && key != keys_.values.end(); ++key)
      done = check_place(key->first);
    for (auto name = outdated_.begin(); done && name != outdated_.end(); ++name) done = remove(*name);
    for (auto key = keys_.values.begin(); done && key != keys_.values.end(); ++key) {
      done = write(key->first, key->second);
    }
    return done;
  }

 private:
  tl::unexpected<client::Error> wrong(const std::string& name, const std::string& what) const {
    return invalid(printable((root_ / name).string()) + " " + what);
  }

  /// Tells the files of former keys from what is not ours.
  client::Result<void> look(const WasKey& was_key) {
    std::error_code error;
    for (auto entry = fs::recursive_directory_iterator(root_, error); !error && entry != fs::end(entry);
         entry.increment(error)) {
      const std::string name = entry->path().lexically_relative(root_).string();
      const auto type = entry->symlink_status(error).type();
      const bool is_versioned = is_version_control(entry->path().filename().string());
      if (is_versioned) entry.disable_recursion_pending();
      if (!is_versioned && type == fs::file_type::directory) continue;
      if (is_versioned || type != fs::file_type::regular) {
        others_.insert(name);
        continue;
      }
      if (keys_.values.count(name) != 0) continue;
      const auto is_outdated = was_key(name);
      if (!is_outdated) return tl::unexpected(is_outdated.error());
      (*is_outdated ? outdated_ : others_).insert(name);
    }
    if (error) return wrong("", "cannot be read: " + error.message());
    return {};
  }

  /// Nothing that is not ours may be where the key's file and its directories belong.
  client::Result<void> check_place(const std::string& name) const {
    for (std::size_t end = name.find('/'); end != std::string::npos; end = name.find('/', end + 1)) {
      if (others_.count(name.substr(0, end)) != 0) return is_in_the_way(name.substr(0, end), name);
    }
    if (others_.count(name) != 0) return is_in_the_way(name, name);
    const auto below = others_.lower_bound(name + "/");
    const bool is_below = below != others_.end() && below->starts_with(name + "/");
    return is_below ? is_in_the_way(*below, name) : client::Result<void>();
  }
  client::Result<void> is_in_the_way(const std::string& other, const std::string& name) const {
    return wrong(other, "is in the way of the file for key " + printable(keys_.prefix.value_or("") + name) +
                            " and does not belong to any key; move it away");
  }

  /// With the directories that it leaves empty.
  client::Result<void> remove(const std::string& name) const {
    std::error_code error;
    fs::path path = root_ / name;
    if (!fs::remove(path, error) && error) return wrong(name, "cannot be removed: " + error.message());
    for (path = path.parent_path(); path != root_ && fs::remove(path, error); path = path.parent_path()) {
    }
    return {};
  }

  client::Result<void> write(const std::string& name, const std::string& value) const {
    const fs::path path = root_ / name;
    std::error_code error;
    if (fs::is_regular_file(path, error)) {
      // UTF-16 with CRLF line endings takes up to four bytes for each byte of the value.
      const auto present = read_bytes(path.string(), {4 * value.size() + 8});
      if (present && value_of_file(*present, value) == value) return {};
    }
    fs::create_directories(path.parent_path(), error);
    if (error) return wrong(name, "cannot be written: " + error.message());
    return replace_file(path, file_of_value(value));
  }

  const fs::path root_;
  const KeySet& keys_;
  std::set<std::string> outdated_;  // files of former keys
  std::set<std::string> others_;    // all else but directories
};

}  // namespace

client::Result<void> update_directory(const std::string& path, const KeySet& keys, const WasKey& was_key) {
  if (auto checked = check_paths(keys); !checked) return checked;
  std::error_code error;
  const bool is_new =
      !fs::exists(path, error) || (fs::is_directory(path, error) && fs::is_empty(path, error));
  if (is_new) return write_directory(path, keys);
  fs::path root = fs::canonical(path, error);
  if (error || !fs::is_directory(root)) return invalid(printable(path) + " is not a directory");
  return DirectoryUpdate(std::move(root), keys).run(was_key);
}

}  // namespace holdfast::cli
