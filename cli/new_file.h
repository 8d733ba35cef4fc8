#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast::cli {

/// A file that replaces the one at `path` when it is complete. Until then it is written under a temporary
/// name, and removed when this is destroyed or a signal ends the process. One at a time.
class NewFile {
 public:
  explicit NewFile(std::filesystem::path path);
  ~NewFile();
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;

  /// kHidden: the temporary name begins with a dot, so that a program which reads "folder/*" leaves it out.
  enum class Name { kPlain, kHidden };
  /// Readable by its owner only. Errors, as of all these: kInvalidArgument, with the file's name.
  client::Result<void> create(Name name = Name::kPlain);
  const std::string& temporary_name() const { return unfinished_; }
  /// Owner, group and mode of the file that it replaces. Returns: false if there is none, or that is refused.
  bool keep_access();
  client::Result<void> write(std::string_view bytes);
  /// Durability: file and name survive power loss when it returns.
  client::Result<void> commit();

 private:
  tl::unexpected<client::Error> failed(const std::string& what) const;

  std::filesystem::path path_;
  std::string unfinished_;  ///< the temporary name
  int descriptor_ = -1;     ///< -1: not created, or committed
};

/// Replaces the file at `path` in one step, and lets the same users read it. Errors: as NewFile.
client::Result<void> replace_file(const std::filesystem::path& path, std::string_view bytes);

}  // namespace holdfast::cli
