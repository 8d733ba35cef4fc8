#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/large_value.h"
#include "storage/sqlite/sqlite.h"

namespace holdfast::storage {

/// The format of a checkpoint that has these tables.
inline constexpr int kVersionWithLargeValues = 3;

/// The tables `large_values` and `replaced_values` of a checkpoint. The first contains each large value once.
/// The second lists, for each history pack, the values that can be removed together with that pack. Each row
/// has its own checksum, so a damaged value affects no other value.
/// Ref: docs/internals/formats/log.md, "Large values". Throws: StorageFailure.
class LargeValueTable {
 public:
  explicit LargeValueTable(Connection& connection);
  ~LargeValueTable();
  LargeValueTable(const LargeValueTable&) = delete;
  LargeValueTable& operator=(const LargeValueTable&) = delete;

  /// Creates the tables if they are missing. Older versions reject the file from then on. Like the other
  /// changes, it requires a transaction.
  void create();
  void add(const LargeValue& value);
  /// `last`: the last revision of the pack whose changes have replaced the values.
  void add_replaced(Revision last, std::span<const ReplacedValue> values);
  /// Removes about `most_bytes` of the values that were replaced up to `through`, in the order of the file,
  /// so that a page is written once for all of its values. Returns: the bytes removed; zero if none are left.
  std::uint64_t remove_replaced(Revision through, std::uint64_t most_bytes);
  void rolled_back();

  /// Throws: kCorrupt if the value is missing or damaged.
  Blob read(ValueId id);
  /// Of the values that were replaced below `first` and are not removed yet.
  std::uint64_t replaced_bytes_below(Revision first);
  /// Reads the whole table `replaced_values` once, for replaced_bytes().
  void count();
  std::uint64_t replaced_bytes() const { return replaced_bytes_.value_or(0); }

  /// Continues to check the rows that existed at the start of the pass, and reduces `budget` by their bytes.
  /// Returns: true at the end.
  bool verify(std::size_t& budget);
  void restart_verification();

 private:
  class Table;
  void open_tables();
  void collect(Revision through);

  Connection& connection_;
  std::unique_ptr<Table> values_, replaced_;  // null: the file does not have the tables
  std::optional<std::uint64_t> replaced_bytes_;

  // The values that are being removed, the highest ID first. Their lists stay until all of them are removed,
  // so that a restart can remove the rest.
  std::vector<ReplacedValue> due_;
  Revision due_through_;
  std::uint64_t due_bytes_ = 0;
  std::set<ValueId> unremovable_;  // because their pages are damaged
};

/// The IDs in the rows of all tables.
std::vector<ValueId> referenced_values(Connection& connection);

}  // namespace holdfast::storage
