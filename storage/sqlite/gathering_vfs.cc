#include "storage/sqlite/gathering_vfs.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <limits>
#include <new>
#include <optional>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "storage/sqlite/failure.h"
#include "storage/sqlite/wal_file.h"

namespace holdfast::storage {

struct GatheringVfs::Below {
  sqlite3_vfs* vfs;
  std::size_t most_unsynced_bytes;
  std::function<bool()> may_grow;
};

namespace {

// More gains little: a call for every eight pages or more.
constexpr std::size_t kMostBytes = 64 << 10;

constexpr sqlite3_int64 kMostCutBytes = 16 << 20;

/// What lies behind the last reads, which follow each other: a checkpoint moves page after page.
struct ReadAhead {
  std::string bytes;
  sqlite3_int64 at;       // of the first one
  sqlite3_int64 read_to;  // where the last read ended
  std::size_t run_bytes;  // of the consecutive reads up to there

  bool has(int count, sqlite3_int64 from) const {
    return from >= at && from + count <= at + static_cast<sqlite3_int64>(bytes.size());
  }
};

/// Between two pages in a write-ahead log, and none in a database.
constexpr sqlite3_int64 kMostGap = 24;

/// What SQLite holds of an open file; the file of the VFS below lies behind it.
struct OpenFile {
  sqlite3_file base;
  std::string* gathered;  // null: nothing is gathered, or read ahead
  ReadAhead* ahead;
  sqlite3_int64 at;  // of the first byte of `gathered`
  const GatheringVfs::Below* options;
  std::size_t unsynced;   // bytes written since the last sync
  sqlite3_int64 longest;  // that it has been since it was opened or cut
  bool is_wal;
  std::optional<std::size_t> commit_header;  // its position in `gathered`
  int untold;  // a write failed, and SQLite may not have heeded it: the next call that it heeds says so
};
static_assert(sizeof(OpenFile) % 8 == 0, "the file below is aligned as SQLite aligns this one");

OpenFile& of(sqlite3_file* file) { return *reinterpret_cast<OpenFile*>(file); }
sqlite3_file* below(sqlite3_file* file) { return reinterpret_cast<sqlite3_file*>(&of(file) + 1); }

/// SQLite's own VFS knows a full disk by ENOSPC alone, and calls everything else a disk that fails.
int full_if_no_space(sqlite3_file* real, int code) {
  int error = 0;
  const bool known = code != SQLITE_OK && code != SQLITE_FULL &&
                     real->pMethods->xFileControl(real, SQLITE_FCNTL_LAST_ERRNO, &error) == SQLITE_OK;
  return known && is_no_space(error) ? SQLITE_FULL : code;
}

int write_below(sqlite3_file* file, const void* from, int count, sqlite3_int64 at) {
  sqlite3_file* real = below(file);
  return full_if_no_space(real, real->pMethods->xWrite(real, from, count, at));
}

bool is_commit_header(std::string_view bytes) {
  return bytes.size() == kWalFrameHeaderBytes && bytes.find_first_not_of('\0', 4) < 8;
}

/// A signal can end a write halfway. The header of a commit frame is therefore written last, so that a killed
/// process leaves no header without its page, which would look like a damaged commit.
int write_commit_header_last(sqlite3_file* file) {
  OpenFile& open = of(file);
  std::string& bytes = *open.gathered;
  const std::optional<std::size_t> position = std::exchange(open.commit_header, std::nullopt);
  std::array<char, kWalFrameHeaderBytes> header{};
  if (position) std::swap_ranges(header.begin(), header.end(), &bytes[*position]);
  const int code = write_below(file, bytes.data(), static_cast<int>(bytes.size()), open.at);
  if (code != SQLITE_OK || !position) return code;
  return write_below(file, header.data(), header.size(), open.at + static_cast<sqlite3_int64>(*position));
}

int write_gathered(sqlite3_file* file) {
  OpenFile& open = of(file);
  if (open.gathered == nullptr || open.gathered->empty()) return SQLITE_OK;
  const int code = write_commit_header_last(file);
  open.unsynced += open.gathered->size();
  const sqlite3_int64 end = open.at + static_cast<sqlite3_int64>(open.gathered->size());
  const bool grew = end > std::exchange(open.longest, std::max(open.longest, end));
  open.gathered->clear();
  open.ahead->bytes.clear();
  const std::size_t most = open.options->most_unsynced_bytes;
  if (code != SQLITE_OK || most == 0 || open.unsynced < most) return code;
  if (open.is_wal && grew && open.options->may_grow && !open.options->may_grow()) return SQLITE_FULL;
  open.unsynced = 0;
  return below(file)->pMethods->xSync(below(file), SQLITE_SYNC_NORMAL | SQLITE_SYNC_DATAONLY);
}

/// For the calls whose failures SQLite always heeds.
int write_and_tell(sqlite3_file* file) {
  const int untold = std::exchange(of(file).untold, SQLITE_OK);
  return untold != SQLITE_OK ? untold : write_gathered(file);
}

/// Returns: how many bytes are worth reading from `at` on, where `count` are wanted.
std::size_t bytes_to_read(sqlite3_file* real, const ReadAhead& ahead, int count, sqlite3_int64 at) {
  // Scattered values of a few pages must not cause long reads, so the length grows with the run.
  const std::size_t wanted = std::min(kMostBytes, ahead.run_bytes);
  sqlite3_int64 size = 0;
  if (wanted < 3 * static_cast<std::size_t>(count) || real->pMethods->xFileSize(real, &size) != SQLITE_OK)
    return 0;
  return size - at > count ? std::min(wanted, static_cast<std::size_t>(size - at)) : 0;
}

int read_below(sqlite3_file* file, void* to, int count, sqlite3_int64 at) {
  sqlite3_file* real = below(file);
  ReadAhead& ahead = *of(file).ahead;
  if (at < ahead.read_to || at - ahead.read_to > kMostGap) ahead.run_bytes = 0;
  if (!ahead.has(count, at)) {
    ahead.bytes.resize(bytes_to_read(real, ahead, count, at));
    ahead.at = at;
    if (!ahead.bytes.empty() && real->pMethods->xRead(real, ahead.bytes.data(),
                                                      static_cast<int>(ahead.bytes.size()), at) != SQLITE_OK)
      ahead.bytes.clear();
  }
  ahead.read_to = at + count;
  ahead.run_bytes += static_cast<std::size_t>(count);
  if (!ahead.has(count, at)) return real->pMethods->xRead(real, to, count, at);
  std::memcpy(to, ahead.bytes.data() + (at - ahead.at), static_cast<std::size_t>(count));
  return SQLITE_OK;
}

int read_file(sqlite3_file* file, void* to, int count, sqlite3_int64 at) {
  const OpenFile& open = of(file);
  if (open.gathered == nullptr) return below(file)->pMethods->xRead(below(file), to, count, at);
  if (open.untold != SQLITE_OK || at + count > open.at) {
    if (const int code = write_and_tell(file); code != SQLITE_OK) return code;
  }
  return read_below(file, to, count, at);
}

int sync_file(sqlite3_file* file, int flags) {
  const int code = write_and_tell(file);
  if (code != SQLITE_OK) return code;
  of(file).unsynced = 0;
  return below(file)->pMethods->xSync(below(file), flags);
}

/// A file system that lets go of more at once keeps others' syncs waiting. Never done to a write-ahead log:
/// what is left of one for a moment would be taken for all of it.
int cut_in_steps(sqlite3_file* file, sqlite3_int64 present, sqlite3_int64 size) {
  sqlite3_file* real = below(file);
  while (present - size > kMostCutBytes) {
    present -= kMostCutBytes;
    int code = full_if_no_space(real, real->pMethods->xTruncate(real, present));
    if (code == SQLITE_OK) code = real->pMethods->xSync(real, SQLITE_SYNC_NORMAL);
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

/// SQLite passes over a failure here where it only wants a write-ahead log to be shorter. That of a database
/// fails the checkpoint: repeated, it would fail the next read, which has nothing to do with it.
int truncate_file(sqlite3_file* file, sqlite3_int64 size) {
  const int code = write_gathered(file);
  if (code != SQLITE_OK && of(file).is_wal) of(file).untold = code;
  if (code != SQLITE_OK) return code;
  sqlite3_int64 present = 0;
  if (below(file)->pMethods->xFileSize(below(file), &present) == SQLITE_OK && present == size)
    return SQLITE_OK;
  of(file).longest = size;
  if (of(file).ahead != nullptr) of(file).ahead->bytes.clear();
  if (of(file).options->most_unsynced_bytes != 0 && !of(file).is_wal) {
    if (const int cut = cut_in_steps(file, present, size); cut != SQLITE_OK) return cut;
  }
  return full_if_no_space(below(file), below(file)->pMethods->xTruncate(below(file), size));
}

/// As if what was gathered were written. Nothing is, for a failure would be passed over in places, and in
/// others be met again and again, with nothing in between that would end it.
int file_size(sqlite3_file* file, sqlite3_int64* size) {
  const int code = below(file)->pMethods->xFileSize(below(file), size);
  const OpenFile& open = of(file);
  if (code == SQLITE_OK && open.gathered != nullptr && !open.gathered->empty()) {
    *size = std::max(*size, open.at + static_cast<sqlite3_int64>(open.gathered->size()));
  }
  return code;
}

/// An atomic batch would begin and end without the writes that are gathered.
int device_characteristics(sqlite3_file* file) {
  return below(file)->pMethods->xDeviceCharacteristics(below(file)) & ~SQLITE_IOCAP_BATCH_ATOMIC;
}

template <auto method, typename... Arguments>
int pass_on(sqlite3_file* file, Arguments... arguments) {
  return (below(file)->pMethods->*method)(below(file), arguments...);
}

int write_file(sqlite3_file* file, const void* from, int count, sqlite3_int64 at) {
  OpenFile& open = of(file);
  if (open.gathered == nullptr) return write_below(file, from, count, at);
  const std::string_view bytes(static_cast<const char*>(from), static_cast<std::size_t>(count));
  const bool adjacent = at == open.at + static_cast<sqlite3_int64>(open.gathered->size());
  const bool is_commit_page =
      open.commit_header && *open.commit_header + kWalFrameHeaderBytes == open.gathered->size();
  const bool is_full = open.gathered->size() + bytes.size() > kMostBytes && !is_commit_page;
  if (!adjacent || is_full || open.untold != SQLITE_OK) {
    if (const int code = write_and_tell(file); code != SQLITE_OK) return code;
  }
  if (open.gathered->empty()) open.at = at;
  if (open.is_wal && is_commit_header(bytes)) open.commit_header = open.gathered->size();
  open.gathered->append(bytes);
  return SQLITE_OK;
}

int close_file(sqlite3_file* file) {
  const int written = write_and_tell(file);
  const int closed = below(file)->pMethods->xClose(below(file));
  delete of(file).gathered;
  delete of(file).ahead;
  return written != SQLITE_OK ? written : closed;
}

sqlite3_io_methods make_methods() {
  using Methods = sqlite3_io_methods;
  Methods methods{};
  methods.iVersion = 1;
  methods.xClose = close_file;
  methods.xRead = read_file;
  methods.xWrite = write_file;
  methods.xTruncate = truncate_file;
  methods.xSync = sync_file;
  methods.xFileSize = file_size;
  methods.xLock = pass_on<&Methods::xLock, int>;
  methods.xUnlock = pass_on<&Methods::xUnlock, int>;  // nobody else reads the file, and its close writes
  methods.xCheckReservedLock = pass_on<&Methods::xCheckReservedLock, int*>;
  // Hints, whose results SQLite passes over: they must not be what a write fails in.
  methods.xFileControl = pass_on<&Methods::xFileControl, int, void*>;
  methods.xSectorSize = pass_on<&Methods::xSectorSize>;
  methods.xDeviceCharacteristics = device_characteristics;
  return methods;
}

const sqlite3_io_methods kMethods = make_methods();

const GatheringVfs::Below& of(sqlite3_vfs* vfs) { return *static_cast<GatheringVfs::Below*>(vfs->pAppData); }
sqlite3_vfs* below(sqlite3_vfs* vfs) { return of(vfs).vfs; }

template <auto method, typename... Arguments>
auto pass_on_call(sqlite3_vfs* vfs, Arguments... arguments) {
  return (below(vfs)->*method)(below(vfs), arguments...);
}

int open_file(sqlite3_vfs* vfs, sqlite3_filename name, sqlite3_file* file, int flags, int* effective) {
  OpenFile& open = *new (file) OpenFile{};
  below(file)->pMethods = nullptr;
  const int code = below(vfs)->xOpen(below(vfs), name, below(file), flags, effective);
  if (below(file)->pMethods == nullptr) return code;  // else it is closed, also after an error
  open.base.pMethods = &kMethods;
  if ((flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_WAL)) != 0) {
    open.gathered = new std::string;
    open.ahead = new ReadAhead{};
  }
  open.options = &of(vfs);
  open.is_wal = (flags & SQLITE_OPEN_WAL) != 0;
  return code;
}

}  // namespace

GatheringVfs::GatheringVfs(const std::string& below, std::size_t most_unsynced_bytes)
    : vfs_(std::make_unique<sqlite3_vfs>()) {
  sqlite3_vfs* found = sqlite3_vfs_find(below.empty() ? nullptr : below.c_str());
  if (found == nullptr) throw StorageFailure(Errc::kStorage, "there is no SQLite VFS named " + below);
  name_ = "gathering-" + std::to_string(reinterpret_cast<std::uintptr_t>(this));
  using Vfs = sqlite3_vfs;
  vfs_->iVersion = 1;
  vfs_->szOsFile = static_cast<int>(sizeof(OpenFile)) + found->szOsFile;
  vfs_->mxPathname = found->mxPathname;
  vfs_->zName = name_.c_str();
  below_ = std::make_unique<Below>(Below{found, most_unsynced_bytes, {}});
  vfs_->pAppData = below_.get();
  vfs_->xOpen = open_file;
  vfs_->xDelete = pass_on_call<&Vfs::xDelete, const char*, int>;
  vfs_->xAccess = pass_on_call<&Vfs::xAccess, const char*, int, int*>;
  vfs_->xFullPathname = pass_on_call<&Vfs::xFullPathname, const char*, int, char*>;
  vfs_->xRandomness = pass_on_call<&Vfs::xRandomness, int, char*>;
  vfs_->xSleep = pass_on_call<&Vfs::xSleep, int>;
  vfs_->xCurrentTime = pass_on_call<&Vfs::xCurrentTime, double*>;
  vfs_->xGetLastError = pass_on_call<&Vfs::xGetLastError, int, char*>;
  INVARIANT(sqlite3_vfs_register(vfs_.get(), 0) == SQLITE_OK, "a VFS of a new name can be registered");
}

void GatheringVfs::ask_before_growing(std::function<bool()> may_grow) {
  below_->may_grow = std::move(may_grow);
}

GatheringVfs::~GatheringVfs() { sqlite3_vfs_unregister(vfs_.get()); }

}  // namespace holdfast::storage
