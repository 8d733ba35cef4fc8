#pragma once

#include <string>

#include "storage/files.h"
#include "storage/sqlite/database.h"

namespace holdfast::storage {

/// Stores raft::HardState::in_doubt as the existence of an empty file. A row in the log would not do, because
/// writing the row overwrites the damaged commit, and a crash at that moment would leave neither.
/// Every call may throw StorageFailure.
class DoubtFile {
 public:
  /// If `log` has no files beside the database, the doubt is kept only in memory.
  explicit DoubtFile(const Location& log);
  DoubtFile(const DoubtFile&) = delete;
  DoubtFile& operator=(const DoubtFile&) = delete;

  bool exists() const { return exists_; }
  /// Creates or removes the file. Durable when it returns.
  void set(bool in_doubt);

 private:
  SystemFiles system_files_;
  Files* const files_;
  const std::string directory_;
  bool exists_ = false;
};

}  // namespace holdfast::storage
