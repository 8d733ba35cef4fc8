#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/blob.h"
#include "base/large_value.h"

/// How the replicated state becomes rows of plain tables. The tables describe themselves (state/rows.h);
/// storage creates, writes and reads whatever is described, so a new table needs no new SQL.
namespace holdfast {

enum class ColumnType { kInteger, kText, kBytes };

struct Column {
  std::string_view name;
  ColumnType type;
  /// The feature level that brought it into a table that was there before; 0: it is as old as its table.
  /// Older rows have 0, or nothing, in it.
  std::uint16_t since = 0;
};

/// A table with named columns; the first `key_columns` of them are its primary key.
struct TableDescription {
  std::string_view name;
  std::vector<Column> columns;
  std::size_t key_columns;
  std::uint16_t since = 1;  ///< the feature level that brought it
  /// The column that is empty in a row whose column kValueIdColumn refers to a large value.
  std::string_view large_column = {};
};

inline constexpr std::string_view kValueIdColumn = "value_id";

/// Integers are stored as SQLite's signed 64-bit; text and bytes differ only in how the sqlite3 shell shows
/// them.
using Cell = std::variant<std::int64_t, std::string, Blob>;

/// A whole row, in the order of its description's columns.
using Row = std::vector<Cell>;

/// Of its texts and bytes.
inline std::size_t text_bytes(const Row& row) {
  std::size_t bytes = 0;
  for (const Cell& cell : row) {
    if (const auto* const text = std::get_if<std::string>(&cell)) bytes += text->size();
    if (const auto* const blob = std::get_if<Blob>(&cell)) bytes += blob->size();
  }
  return bytes;
}

/// What happened to one row since the last image.
struct RowChange {
  std::size_t table = 0;  ///< position in the list of descriptions
  bool removed = false;
  Row cells;              ///< the whole row; only the key columns if removed
  LargeValue value = {};  ///< set if the row refers to a value that no history pack brings along
};

}  // namespace holdfast
