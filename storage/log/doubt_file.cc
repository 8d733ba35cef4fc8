#include "storage/log/doubt_file.h"

#include <algorithm>
#include <filesystem>
#include <vector>

#include "storage/file_names.h"

namespace holdfast::storage {

DoubtFile::DoubtFile(const Location& log)
    : files_(log.files == nullptr && log.vfs.empty() ? &system_files_ : log.files),
      directory_(std::filesystem::path(log.path).parent_path().string()) {
  if (files_ == nullptr) return;
  const std::vector<std::string> names = files_->list(directory_);
  exists_ = std::find(names.begin(), names.end(), kDoubtFile) != names.end();
}

void DoubtFile::set(bool in_doubt) {
  exists_ = in_doubt;
  if (files_ == nullptr) return;
  if (in_doubt) {
    files_->create(path_in(directory_, kDoubtFile))->sync();
  } else {
    files_->remove(path_in(directory_, kDoubtFile));
  }
  files_->sync_directory(directory_);
}

}  // namespace holdfast::storage
