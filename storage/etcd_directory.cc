#include "storage/etcd_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <string>
#include <system_error>

#include "base/digest.h"
#include "base/limits.h"
#include "base/text.h"
#include "storage/file_error.h"
#include "storage/files.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {

namespace {

namespace fs = std::filesystem;

// DO NOT CHANGE these names.
constexpr const char* kEtcdMember = "member";
constexpr const char* kEtcdGuard = "member.guard";
constexpr const char* kRetiredEtcdMember = "member.etcd";
constexpr const char* kEtcdMark = "etcd-mark";
constexpr const char* kRetiredEtcdMark = "etcd-retired";

constexpr const char* kEtcdGuardText =
    "Holdfast has replaced etcd in this directory. If etcd had files here, they are in member.etcd.\n"
    "This file keeps etcd from starting here with outdated data or with none.\n"
    "To go back to etcd, see docs/compatibility/etcd-migration.md in Holdfast's manual.\n";

fs::file_type type_at(const fs::path& path) {
  std::error_code ignored;
  return fs::status(path, ignored).type();
}
bool is_file_at(const fs::path& path) { return type_at(path) == fs::file_type::regular; }
bool is_directory_at(const fs::path& path) { return type_at(path) == fs::file_type::directory; }

/// The start of a file, which is empty if the file cannot be read.
std::string first_bytes_of(const fs::path& path) {
  std::string bytes(128 * limits::kKiB, '\0');
  std::ifstream file(path, std::ios::binary);
  bytes.resize(static_cast<std::size_t>(file.read(bytes.data(), std::ssize(bytes)).gcount()));
  return bytes;
}

/// A digest of the database's meta pages, which change whenever etcd starts. Empty without a database.
std::string etcd_database_mark(const fs::path& directory) {
  const std::string bytes = first_bytes_of(directory / kEtcdDatabase);
  return bytes.empty() ? "" : hex(Digest().add(bytes).value(), 16);
}

void write_small_file(const fs::path& path, const std::string& text) {
  const auto file = SystemFiles().create(path);
  file->write(0, text);
  file->sync();
}

/// etcd holds a lock on its database.
bool is_etcd_running(const fs::path& directory) {
  const int descriptor = ::open((directory / kEtcdDatabase).c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return false;
  const bool is_locked = ::flock(descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(descriptor);
  return is_locked;
}

fs::path move_to_retired_name(const fs::path& from) {
  const std::string first = from.parent_path() / kRetiredEtcdMember;
  fs::path to = first;
  for (int number = 2; fs::exists(to); ++number) to = first + "-" + std::to_string(number);
  SystemFiles().rename(from, to);
  return to;
}

}  // namespace

EtcdFiles find_etcd_files(const fs::path& directory) {
  const std::string now = etcd_database_mark(directory);
  const std::string mark = first_bytes_of(directory / kEtcdMark);
  const std::string recorded = mark.empty() ? first_bytes_of(directory / kRetiredEtcdMark) : mark;
  const bool has_guard = is_file_at(directory / kEtcdGuard) || is_directory_at(directory / kEtcdGuard);
  const fs::file_type member = type_at(directory / kEtcdMember);
  return {.is_present = is_file_at(directory / kEtcdDatabase) || is_directory_at(directory / "member/wal"),
          .is_recorded = !mark.empty(),
          .has_run = !recorded.empty() && !now.empty() && now != recorded,
          .awaits_retirement = has_guard || (member == fs::file_type::regular && !mark.empty()) ||
                               (member == fs::file_type::not_found && !recorded.empty())};
}

Result<void> record_etcd_data(const fs::path& directory, bool always_guards) try {
  const std::string mark = etcd_database_mark(directory);
  if (mark.empty() && !always_guards) return {};
  if (is_directory_at(directory / kEtcdGuard)) move_to_retired_name(directory / kEtcdGuard);
  write_small_file(directory / kEtcdGuard, kEtcdGuardText);
  if (!mark.empty()) write_small_file(directory / kEtcdMark, mark);
  SystemFiles().sync_directory(directory);
  return {};
} catch (const StorageFailure& failure) {
  return fail(failure.to_error());
} catch (const fs::filesystem_error& failure) {
  return fail(Errc::kStorage, failure.what());
}

Result<fs::path> retire_etcd_data(const fs::path& directory) try {
  if (is_etcd_running(directory))
    return fail(Errc::kStorage, "etcd is running in \"" + directory.string() + "\"; stop it first");
  SystemFiles files;
  const fs::path member = directory / kEtcdMember;
  const fs::path guard = directory / kEtcdGuard;
  fs::path retired;
  if (is_directory_at(guard)) retired = move_to_retired_name(guard);  // after a crash
  if (!is_file_at(member) && !is_file_at(guard)) write_small_file(guard, kEtcdGuardText);
  if (is_directory_at(member)) {
    const bool is_exchanged =
        ::renameat2(AT_FDCWD, member.c_str(), AT_FDCWD, guard.c_str(), RENAME_EXCHANGE) == 0;
    // Some file systems cannot exchange names. After a crash there, the next start adds the missing file.
    if (!is_exchanged && errno != EINVAL && errno != ENOSYS) {
      return fail(Errc::kStorage,
                  "\"" + member.string() + "\" cannot be moved: " + file_error_text(errno, member));
    }
    retired = move_to_retired_name(is_exchanged ? guard : member);
  }
  if (is_file_at(guard)) files.rename(guard, member);
  files.sync_directory(directory);
  if (is_file_at(directory / kEtcdMark)) files.rename(directory / kEtcdMark, directory / kRetiredEtcdMark);
  files.sync_directory(directory);
  return retired;
} catch (const StorageFailure& failure) {
  return fail(failure.to_error());
} catch (const fs::filesystem_error& failure) {
  return fail(Errc::kStorage, failure.what());
}

}  // namespace holdfast::storage
