#include "storage/sqlite/table_sql.h"

#include <string_view>

namespace holdfast::storage {
namespace {

std::string quoted(std::string_view name) {
  std::string text = "\"";
  for (const char c : name) text.append(c == '"' ? 2 : 1, c);
  return text + "\"";
}

std::string_view type_name(ColumnType type) {
  switch (type) {
    case ColumnType::kInteger:
      return "INTEGER";
    case ColumnType::kText:
      return "TEXT";
    case ColumnType::kBytes:
      return "BLOB";
  }
  return "";
}

std::string_view default_of(ColumnType type) {
  switch (type) {
    case ColumnType::kInteger:
      return "0";
    case ColumnType::kText:
      return "''";
    case ColumnType::kBytes:
      break;
  }
  return "x''";
}

std::string column_definition(const Column& column) {
  std::string text = quoted(column.name) + " " + std::string(type_name(column.type)) + " NOT NULL";
  if (column.since != 0) text += " DEFAULT " + std::string(default_of(column.type));
  return text;
}

/// The first `count` column names, separated by commas.
std::string column_list(const TableDescription& table, std::size_t count) {
  std::string text;
  for (std::size_t i = 0; i < count; ++i) {
    if (i > 0) text += ", ";
    text += quoted(table.columns[i].name);
  }
  return text;
}

std::string parameters(std::size_t count) {
  std::string text = "?";
  for (std::size_t i = 1; i < count; ++i) text += ", ?";
  return text;
}

std::string key_condition(const TableDescription& table) {
  std::string condition;
  for (std::size_t i = 0; i < table.key_columns; ++i) {
    if (i > 0) condition += " AND ";
    condition += quoted(table.columns[i].name) + " = ?";
  }
  return condition;
}

}  // namespace

std::string create_table_sql(const TableDescription& table) {
  std::string text = "CREATE TABLE " + quoted(table.name) + " (";
  for (const Column& column : table.columns) text += column_definition(column) + ", ";
  // One tree for a table: a changed row costs one page, not one in the table and one in its index.
  return text + "PRIMARY KEY (" + column_list(table, table.key_columns) + ")) STRICT, WITHOUT ROWID";
}

std::string add_column_sql(const TableDescription& table, const Column& column) {
  return "ALTER TABLE " + quoted(table.name) + " ADD COLUMN " + column_definition(column);
}

std::string rows_table_name(std::string_view name) { return std::string(name) + "_rows"; }

std::string create_view_sql(const TableDescription& table) {
  std::string columns;
  for (const Column& column : table.columns) {
    if (column.name == kValueIdColumn) continue;
    const std::string name = quoted(column.name);
    columns += columns.empty() ? "" : ", ";
    if (column.name != table.large_column) {
      columns += name;
      continue;
    }
    columns += "CASE value_id WHEN 0 THEN " + name +
               " ELSE (SELECT bytes FROM large_values WHERE id = value_id) END AS ";
    columns += name;
  }
  return "CREATE VIEW " + quoted(table.name) + " AS SELECT " + columns + " FROM " +
         storage::quoted(rows_table_name(table.name));
}

std::string select_value_ids_sql(std::string_view view) {
  return "SELECT value_id FROM " + storage::quoted(rows_table_name(view)) + " WHERE value_id <> 0";
}

std::string upsert_sql(const TableDescription& table) {
  return "REPLACE INTO " + quoted(table.name) + " VALUES (" + parameters(table.columns.size()) + ")";
}

std::string select_from_sql(const TableDescription& table) {
  const std::string key = column_list(table, table.key_columns);
  return "SELECT " + column_list(table, table.columns.size()) + " FROM " + quoted(table.name) + " WHERE (" +
         key + ") >= (" + parameters(table.key_columns) + ") ORDER BY " + key;
}

std::string remove_sql(const TableDescription& table) {
  return "DELETE FROM " + quoted(table.name) + " WHERE " + key_condition(table);
}

std::string select_sql(const TableDescription& table) {
  return "SELECT " + column_list(table, table.columns.size()) + " FROM " + quoted(table.name) + " ORDER BY " +
         column_list(table, table.key_columns);
}

}  // namespace holdfast::storage
