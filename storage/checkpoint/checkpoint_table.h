#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/result.h"
#include "base/rows.h"
#include "storage/checkpoint/checkpoint_digests.h"
#include "storage/sqlite/erasure.h"
#include "storage/sqlite/sqlite.h"
#include "storage/sqlite/table_sql.h"

namespace holdfast::storage {

/// Finds rows of one table by their keys, which ascend from one find() to the next: it goes on from row to
/// row, for a third of what it costs to look each up. Until done() the table must not be changed.
class RowFinder {
 public:
  RowFinder(Connection& connection, const TableDescription& table);

  /// `cells` begins with the key. Returns: all columns of its row, until the next call; null if there is
  /// none.
  const Statement* find(const Row& cells);
  void done();

 private:
  enum class At { kNowhere, kRow, kEnd };
  void step();

  const std::size_t key_columns_;
  Statement from_;
  At at_ = At::kNowhere;
};

/// One described table of a checkpoint, with as much of it as the file has. A table or a column that a later
/// feature level brought is added by the first row with something in it, in the transaction of that row's
/// checkpoint: until then an older version reads the file, and what the file lacks is read as 0 or nothing.
/// docs/internals/formats/image.md, "Versions"
class CheckpointTable {
 public:
  /// Creates a table of the first level that is missing. `description` must outlive this. Requires: a
  /// transaction. Throws: ForeignFormat, if the file has it with other columns.
  CheckpointTable(Connection& connection, const TableDescription& description);
  ~CheckpointTable();
  CheckpointTable(const CheckpointTable&) = delete;
  CheckpointTable& operator=(const CheckpointTable&) = delete;

  /// Does the file have it?
  bool exists() const { return statements_ != nullptr; }
  /// Its rows may refer to large values. The file then has a view under the table's name.
  bool has_value_ids() const { return stored_.name != description_.name; }
  /// The feature level that brought it.
  std::uint16_t since() const { return description_.since; }

  /// Gives every row, whole, in the order of the key, until `take` fails. Puts what it has read into `found`.
  Result<void> load(const std::function<Result<void>(const Row& row)>& take, TableDigest& found);

  /// The first `most` rows with keys in [begin, end).
  std::vector<Row> read_range(const Row& begin, const Row& end, std::size_t most);

  /// Requires: changes of this table in the order of their keys; a transaction, which `erasure` is told of.
  void write(std::span<const RowChange> changes, TableDigest& digest, Erasure& erasure);
  /// What was added in the transaction is gone.
  void rolled_back() {
    find_stored();
    restart_scan();
  }

  /// Continues to read the table until `budget` bytes are used up. Rows may be written between two calls.
  /// Returns: the digest of all rows, at the end of the table.
  std::optional<TableDigest> scan(std::size_t& budget);
  void restart_scan() { scan_.reset(); }

 private:
  struct Statements;
  struct Scan {
    Row next;            // the first row that was not read
    TableDigest digest;  // of the rows before it; write() keeps it current
  };
  void find_stored();
  TableDescription stored_as(std::size_t columns) const;
  void use(std::size_t columns);
  void widen(std::size_t columns);
  void make_room_for(std::span<const RowChange> changes);

  Connection& connection_;
  const TableDescription& description_;
  const std::string rows_name_ = rows_table_name(description_.name);
  TableDescription stored_;                 // the first columns of the description: those that the file has
  std::unique_ptr<Statements> statements_;  // null if the file does not have the table
  std::optional<Scan> scan_;
};

}  // namespace holdfast::storage
