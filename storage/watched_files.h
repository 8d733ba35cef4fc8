#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "storage/files.h"

namespace holdfast::storage {

/// The files of a data directory. Writes to a deleted file succeed, so this class checks that the paths which
/// the next start would open still lead to the open files. That also detects a directory that was renamed,
/// replaced or hidden by a mount.
///
/// Every operation that can change the directory checks first, and throws StorageFailure after a loss,
/// because the path may lead to other data. Ref: docs/internals/design.md#lost-files
class WatchedFiles final : public SystemFiles {
 public:
  std::shared_ptr<void> watch(const std::string& database) override;
  std::optional<std::string> find_loss() override;
  bool has_loss() const override { return has_loss_; }

  std::unique_ptr<File> create(const std::string& path) override;
  std::unique_ptr<File> open(const std::string& path) override;
  void rename(const std::string& from, const std::string& to) override;
  void remove(const std::string& path) override;
  void make_directory(const std::string& path) override;

 private:
  /// The device and the inode, which cannot be reused while the file is open. Empty until the first check.
  using FileId = std::optional<std::pair<std::uint64_t, std::uint64_t>>;
  struct Database {
    std::string path;
    FileId file = {};
    FileId wal = {};
  };
  void check(Database& database);
  void check(const std::string& path, FileId& expected);
  void require_no_loss();

  std::atomic<bool> has_loss_ = false;

  // Guarded by mutex_.
  std::mutex mutex_;
  std::list<std::weak_ptr<Database>> databases_;  // owners: the callers of watch()
  std::optional<std::string> loss_;
};

}  // namespace holdfast::storage
