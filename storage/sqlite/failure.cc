#include "storage/sqlite/failure.h"

#include <sqlite3.h>

#include <cerrno>
#include <new>

namespace holdfast::storage {

bool is_no_space(int error) { return error == ENOSPC || error == EDQUOT || error == EFBIG; }

void report_out_of_memory() {
  if (const std::new_handler handler = std::get_new_handler()) handler();
}

StorageFailure sqlite_failure(int code, const std::string& detail, const std::string& path,
                              const std::string& doing) {
  const std::string what = doing + " \"" + path + "\" failed: ";
  const std::string why = detail + " (SQLite code " + std::to_string(code) + ")";
  if ((code & 0xff) == SQLITE_NOMEM || code == SQLITE_IOERR_NOMEM) {
    report_out_of_memory();
    return {Errc::kStorage, what + "out of memory; give the process more memory and try again"};
  }
  switch (code & 0xff) {
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
      return {Errc::kCorrupt, what + why + "; the file is damaged. " + kReplaceMember};
    case SQLITE_BUSY:
      return {Errc::kStorage,
              what + why + "; another process has the file open; stop that process and restart the member"};
    case SQLITE_CANTOPEN:
    case SQLITE_PERM:
    case SQLITE_AUTH:
    case SQLITE_READONLY:
      return {Errc::kStorage, what + why + "; check that this user may read and write it"};
    default:
      return {Errc::kStorage, what + why + "; check the disk, then restart the member"};
  }
}

}  // namespace holdfast::storage
