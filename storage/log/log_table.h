#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"
#include "storage/sqlite/sqlite.h"

namespace holdfast::storage {

/// One row of table `log`: consecutive entries of one term, one behind the other. A row an entry would cost
/// several times as much. Layout: docs/internals/formats/log.md, "Packs"
struct LogPack {
  Index first;
  Index last;
  Term term;
  /// CRC-32C over this pack and over the chain of the pack before it: a pack that is changed, missing,
  /// doubled or out of place breaks the chain.
  std::uint32_t chain = 0;
  std::string entries;
};

/// What LogPack::chain has to be behind a pack with chain `previous`.
std::uint32_t chain_of(const LogPack& pack, std::uint32_t previous);

/// What the chain begins from behind an installed entry that the log never held.
std::uint32_t chain_start(Index index, Term term);

/// Bytes that an entry takes in a pack, at most.
constexpr std::size_t packed_bytes(std::size_t payload_bytes) { return 6 + payload_bytes; }

/// Adds an entry to LogPack::entries. `payload` is the entry's as it is stored.
void add_to_pack(std::string& entries, raft::EntryKind kind, std::string_view payload);

struct PackedEntry {
  raft::EntryKind kind = raft::EntryKind::kNoop;
  std::string_view payload;  ///< in the bytes that the reader was given
};

/// Takes LogPack::entries apart.
class PackReader {
 public:
  explicit PackReader(std::string_view entries) : rest_(entries), size_(entries.size()) {}

  bool at_end() const { return rest_.empty(); }
  /// Bytes of the entries that were taken.
  std::size_t bytes_taken() const { return size_ - rest_.size(); }
  /// Returns: nothing if no whole entry is left.
  std::optional<PackedEntry> next();

 private:
  std::string_view rest_;
  std::size_t size_;
};

constexpr std::size_t kLogPageBytes = 4096;
/// A pack of so many bytes, and the rest of its row, still fit a page; only an entry larger than this has
/// more.
constexpr std::size_t kPackBytes = kLogPageBytes - 80;

/// The rows of table `log` of the log database, a page each. A new pack is written over the oldest one that
/// no longer counts, so that a commit changes the pages of its entries and no others. Whether what counts is
/// whole is for LogDatabase to say. Every change requires a transaction. Throws: StorageFailure.
/// Ref: docs/internals/formats/log.md, "Packs"
class LogTable {
 public:
  explicit LogTable(Connection& connection);

  /// Finds the rows that are there. Packs that begin before `first` do not count. Required once, and again
  /// after a rollback.
  void look(Index first);

  /// Stores it behind the others, or in place of the last one if that begins at the same entry.
  void put(const LogPack& pack);
  /// Packs that begin before `first` no longer count. Needs no transaction: nothing is written.
  void release_below(Index first);
  /// The same for the packs that are not needed to read and verify the entry `first`.
  void release_before_entry(Index first);
  /// Of the packs that count and begin before `first`.
  std::uint64_t bytes_below(Index first) const;
  /// Removes those that begin at `first` or behind it.
  void remove_from(Index first);

  /// The pack that begins at `index`, or the last one that begins before it.
  std::optional<LogPack> find(Index index);
  std::optional<LogPack> last();
  /// Gives all packs to `take`, in their order.
  void read(const std::function<void(LogPack& pack)>& take);

  /// Of rows that can be written over.
  std::size_t free_bytes() const;
  /// Returns: true if free rows remain.
  bool remove_free_rows(std::size_t most = SIZE_MAX);

 private:
  struct Row {
    Index first;
    std::int64_t slot;
    std::size_t bytes;  // of its entries, with what fills the page
  };
  LogPack read_row(const Row& row);
  void remove_row(const Row& row);
  Row& row_for(Index first);

  Statement look_, read_, put_, remove_;
  std::deque<Row> rows_;  // in the order of their packs
  std::size_t free_ = 0;  // of them, from the first on
  std::int64_t next_slot_ = 1;
  std::string padded_;  // entries on their way into a row
};

}  // namespace holdfast::storage
