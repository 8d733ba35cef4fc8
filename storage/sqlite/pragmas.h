#pragma once

#include <cstddef>

#include "storage/sqlite/sqlite.h"

namespace holdfast::storage {

/// What becomes of the bytes of deleted rows.
enum class Deleted {
  kStays,          ///< until something else is written there
  kErasedInPlace,  ///< but for pages that become unused, which keep them until they are used or given back
  kErased,         ///< overwritten with zeros; that writes as much as is deleted
};

/// Sets up a connection as durability needs it, and reads every setting back: a value that SQLite was not
/// willing to take (another build, a read-only file, a file system without WAL) is a StorageFailure and not a
/// promise silently broken. Ref: docs/internals/formats/log.md, "Settings".
/// The page size is that of a new database; one that is there must have it.
void apply_pragmas(Connection& connection, std::size_t page_bytes, Deleted deleted = Deleted::kStays);

/// From here on, until it is set again.
void set_deleted(Connection& connection, Deleted deleted);

/// Pages at the end of the database can be given back to the file system (auto_vacuum=INCREMENTAL).
bool can_shrink(Connection& connection);

/// The first of them by itself: comes before anything is read.
void hold_exclusively(Connection& connection);

/// The pages that a connection keeps in memory.
enum class Cache {
  /// 512 KiB, as it is set up. The log is written at its end, and a start reads a checkpoint from one end to
  /// the
  /// other: neither comes back to a page that it left.
  kSmall,
  /// 32 MiB, for a transaction that changes many pages. Were they more than the cache holds, each other page,
  /// as those that lead to a row, would be read anew whenever it is needed; and of what was written early and
  /// changes again SQLite reads back and signs anew all that lies behind it in the write-ahead log.
  kLarge,
};
/// What is too much is let go at once.
void set_cache(Connection& connection, Cache cache);

/// Makes the next reads use the file instead of pages that the connection has cached.
void drop_cached_pages(Connection& connection);

}  // namespace holdfast::storage
