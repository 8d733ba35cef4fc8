#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "storage/sqlite/pragmas.h"
#include "storage/sqlite/sqlite.h"

namespace holdfast::storage {

class Files;

/// Where a database is. An empty `vfs` is SQLite's default, and files on a disk.
struct Location {
  std::string path;
  std::string vfs;
  Files* files = nullptr;  ///< beside the database; null: those of the system, and none beside a `vfs`
};

/// A page of a checkpoint, and of any database that says nothing else.
constexpr std::size_t kPageBytes = 4096;
/// A frame of the write-ahead log: a page and its header.
constexpr std::size_t frame_bytes(std::size_t page_bytes) { return page_bytes + 24; }

/// A database of one kind. What marks it as one of ours: DO NOT CHANGE THE NUMBERS
/// (docs/internals/formats/log.md).
struct Format {
  const char* name;             ///< for people
  std::int32_t application_id;  ///< in the file's header, at byte 68
  int version;                  ///< raised when an older program would misread the file
  const char* schema;           ///< of a new database
  std::size_t page_bytes = kPageBytes;
  std::size_t most_unsynced_bytes = 0;  ///< see GatheringVfs
  Deleted deleted = Deleted::kStays;
  int newest_version = version;  ///< a file gets a later version when it first needs that version
};

/// Scans the write-ahead log, opens the database or creates it in one transaction, applies and checks the
/// settings, and starts with an empty write-ahead log: leftovers of a torn transaction must not lie behind
/// new frames of the same salts, where the next scan would count them.
/// `before_discarding` runs first if opening the database discards a commit that may have been complete.
/// Durability: the files are in their directory for good when this returns.
/// Throws: StorageFailure.
std::unique_ptr<Connection> open_database(const Location& location, const Format& format,
                                          const std::function<void()>& before_discarding = {});

/// Writes what the database holds to a new file at `path`, without unused pages and without memory for more
/// than some of it, and empties its write-ahead log. Requires: no transaction. Durability: none. Throws:
/// StorageFailure.
void write_copy(Connection& connection, const std::string& path);

}  // namespace holdfast::storage
