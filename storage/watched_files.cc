#include "storage/watched_files.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "storage/sqlite/failure.h"

namespace holdfast::storage {

/// The files are open for writing, so an overlay file system has already copied them to its upper layer.
std::shared_ptr<void> WatchedFiles::watch(const std::string& database) {
  auto watched = std::make_shared<Database>(Database{database});
  const std::lock_guard hold(mutex_);
  check(*watched);
  databases_.remove_if([](const auto& each) { return each.expired(); });
  databases_.push_back(watched);
  return watched;
}

std::optional<std::string> WatchedFiles::find_loss() {
  const std::lock_guard hold(mutex_);
  for (const auto& each : databases_) {
    if (const auto database = each.lock()) check(*database);
  }
  return loss_;
}

void WatchedFiles::check(Database& database) {
  check(database.path, database.file);
  // SQLite keeps the write-ahead log beside the target of a symbolic link.
  std::error_code error;
  const std::string target = std::filesystem::is_symlink(database.path, error)
                                 ? std::filesystem::canonical(database.path, error).string()
                                 : database.path;
  if (!error) check(target + "-wal", database.wal);
}

void WatchedFiles::check(const std::string& path, FileId& expected) {
  if (loss_) return;
  struct stat facts {};
  if (::stat(path.c_str(), &facts) == 0) {
    const FileId found(std::in_place, facts.st_dev, facts.st_ino);
    if (!expected) expected = found;
    if (found != expected) loss_ = "\"" + path + "\" was replaced";
  } else if (errno == ENOENT || errno == ENOTDIR) {  // other errors prove nothing
    loss_ = "\"" + path + "\" was deleted or moved";
  }
  has_loss_ = loss_.has_value();
}

void WatchedFiles::require_no_loss() {
  if (const auto loss = find_loss()) throw StorageFailure(Errc::kStorage, *loss);
}

std::unique_ptr<File> WatchedFiles::create(const std::string& path) {
  require_no_loss();
  return SystemFiles::create(path);
}

std::unique_ptr<File> WatchedFiles::open(const std::string& path) {
  require_no_loss();
  return SystemFiles::open(path);
}

void WatchedFiles::rename(const std::string& from, const std::string& to) {
  require_no_loss();
  SystemFiles::rename(from, to);
}

/// SystemFiles::link() starts with this function.
void WatchedFiles::remove(const std::string& path) {
  require_no_loss();
  SystemFiles::remove(path);
}

void WatchedFiles::make_directory(const std::string& path) {
  require_no_loss();
  SystemFiles::make_directory(path);
}

}  // namespace holdfast::storage
