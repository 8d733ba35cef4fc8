#pragma once

#include <string>
#include <string_view>

#include "base/rows.h"

/// The SQL of a described table. What create_table_sql() returns is compared with what a checkpoint was
/// created with: changing it makes every older checkpoint unreadable.
namespace holdfast::storage {

std::string create_table_sql(const TableDescription& table);
/// Makes of a table without the column what create_table_sql() makes of the table with it.
std::string add_column_sql(const TableDescription& table, const Column& column);
/// The table that contains the rows of a described table whose name belongs to a view.
std::string rows_table_name(std::string_view name);
/// A view with the table's name and its large values, over the table rows_table_name().
std::string create_view_sql(const TableDescription& table);
/// The IDs of the large values behind that view.
std::string select_value_ids_sql(std::string_view view);
/// Parameters: all columns in their order.
std::string upsert_sql(const TableDescription& table);
/// Parameters: the key columns in their order. All columns, rows in the order of the key, from that key on.
std::string select_from_sql(const TableDescription& table);
/// Parameters: the key columns in their order.
std::string remove_sql(const TableDescription& table);
/// All columns in their order, rows in the order of the key.
std::string select_sql(const TableDescription& table);

}  // namespace holdfast::storage
