#include "storage/sqlite/pragmas.h"

#include "base/seeded_bug.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {
namespace {

struct Pragma {
  const char* set;
  const char* read;
  const char* expected;
};

// Before anything reads the file: then there is no shared memory and no second connection, which the
// corruption bug of this SQLite's WAL reset would need.
constexpr Pragma kExclusive = {"PRAGMA locking_mode=EXCLUSIVE", "PRAGMA locking_mode", "exclusive"};

// In this order, after the page size, which is fixed by the first write.
constexpr Pragma kPragmas[] = {
    {"PRAGMA journal_mode=WAL", "PRAGMA journal_mode", "wal"},
    // NORMAL would let a power cut roll back what was acknowledged.
    {"PRAGMA synchronous=FULL", "PRAGMA synchronous", "2"},
    {"PRAGMA wal_autocheckpoint=0", "PRAGMA wal_autocheckpoint", "0"},
    // With a memory map an I/O error would be a signal instead of a result.
    {"PRAGMA mmap_size=0", "PRAGMA mmap_size", "0"},
    {"PRAGMA cell_size_check=ON", "PRAGMA cell_size_check", "1"},
    {"PRAGMA temp_store=MEMORY", "PRAGMA temp_store", "2"},
};

constexpr Pragma kNoVacuum = {"PRAGMA auto_vacuum=NONE", "PRAGMA auto_vacuum", "0"};
constexpr const char* kIncremental = "2";
constexpr Pragma kErases = {"PRAGMA secure_delete=ON", "PRAGMA secure_delete", "1"};
constexpr Pragma kErasesInPlace = {"PRAGMA secure_delete=FAST", "PRAGMA secure_delete", "2"};
constexpr Pragma kErasesNot = {"PRAGMA secure_delete=OFF", "PRAGMA secure_delete", "0"};

constexpr Pragma kSmallCache = {"PRAGMA cache_size=-512", "PRAGMA cache_size", "-512"};
// KiB: more than a checkpoint under load.
constexpr Pragma kLargeCache = {"PRAGMA cache_size=-32768", "PRAGMA cache_size", "-32768"};

void set(Connection& connection, const Pragma& pragma) {
  connection.execute(pragma.set);
  const std::string effective = connection.query(pragma.read);
  if (effective != pragma.expected) {
    throw StorageFailure(Errc::kStorage, "\"" + connection.path() + "\" cannot be used safely: after \"" +
                                             pragma.set + "\" the setting is \"" + effective +
                                             "\"; use a local file system and Debian's SQLite");
  }
}

}  // namespace

bool can_shrink(Connection& connection) { return connection.query(kNoVacuum.read) == kIncremental; }

void set_deleted(Connection& connection, Deleted deleted) {
  set(connection, deleted == Deleted::kErased          ? kErases
                  : deleted == Deleted::kErasedInPlace ? kErasesInPlace
                                                       : kErasesNot);
}

void hold_exclusively(Connection& connection) { set(connection, kExclusive); }

void set_cache(Connection& connection, Cache cache) {
  set(connection, cache == Cache::kSmall ? kSmallCache : kLargeCache);
}

void apply_pragmas(Connection& connection, std::size_t page_bytes, Deleted deleted) {
  hold_exclusively(connection);
  const std::string page_size = std::to_string(page_bytes);
  set(connection, {("PRAGMA page_size=" + page_size).c_str(), "PRAGMA page_size", page_size.c_str()});
  if (deleted == Deleted::kStays || !can_shrink(connection)) set(connection, kNoVacuum);
  set_deleted(connection, deleted);
  for (const Pragma& pragma : kPragmas) set(connection, pragma);
  set_cache(connection, Cache::kSmall);
  if (HOLDFAST_SEEDED_BUG(commit_without_a_sync)) connection.execute("PRAGMA synchronous=NORMAL");
  connection.watch_wal();
}

void drop_cached_pages(Connection& connection) { connection.execute("PRAGMA shrink_memory"); }

}  // namespace holdfast::storage
