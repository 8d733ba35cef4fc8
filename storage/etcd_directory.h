#pragma once

#include <filesystem>

#include "base/result.h"

/// etcd's files in the data directory of a member that has replaced etcd.
///
///     member/                       member/, etcd-mark,             member.etcd/, etcd-retired,
///     (etcd's)  --record_etcd_data--> member.guard  --retire_etcd_data--> member (a file, which stops etcd)
///
/// Ref: docs/internals/formats/log.md
namespace holdfast::storage {

inline constexpr const char* kEtcdDatabase = "member/snap/db";

struct EtcdFiles {
  bool is_present = false;   ///< member/ contains data
  bool is_recorded = false;  ///< record_etcd_data() has found data, which has never been retired
  bool has_run = false;      ///< it has changed since record_etcd_data()
  /// retire_etcd_data() was prepared or interrupted, or its file is missing. Version 0.6.0 prepared nothing.
  bool awaits_retirement = false;
};

EtcdFiles find_etcd_files(const std::filesystem::path& directory);

/// At a member's first start. Creates the files that the retirement needs, so that a full disk cannot prevent
/// it. `always_guards`: also if there are no files of etcd. Durable when it returns. Errors: kStorage.
Result<void> record_etcd_data(const std::filesystem::path& directory, bool always_guards);

/// Replaces member/ with a plain file in one step, so that etcd can serve neither its old data nor an empty
/// store. Deletes nothing, and is idempotent. Durable when it returns.
/// Returns: the new place of etcd's files, or an empty path if there were none to move.
/// Errors: kStorage, also while etcd is running in the directory.
Result<std::filesystem::path> retire_etcd_data(const std::filesystem::path& directory);

}  // namespace holdfast::storage
