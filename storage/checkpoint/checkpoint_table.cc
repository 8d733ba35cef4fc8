#include "storage/checkpoint/checkpoint_table.h"

#include <algorithm>
#include <string>

#include "base/check.h"
#include "storage/checkpoint/row_cells.h"
#include "storage/sqlite/failure.h"
#include "storage/sqlite/table_sql.h"

namespace holdfast::storage {

// To pass more rows than these costs as much as to look one up.
constexpr int kMostPassed = 3;

RowFinder::RowFinder(Connection& connection, const TableDescription& table)
    : key_columns_(table.key_columns), from_(connection, select_from_sql(table)) {}

const Statement* RowFinder::find(const Row& cells) {
  for (int passed = 0; at_ == At::kRow; ++passed) {
    const int order = compare_keys(from_, cells, key_columns_);
    if (order == 0) return &from_;
    if (order > 0) return nullptr;
    if (passed == kMostPassed)
      done();
    else
      step();
  }
  if (at_ == At::kEnd) return nullptr;
  bind_cells(from_, cells, key_columns_);
  step();
  return at_ == At::kRow && compare_keys(from_, cells, key_columns_) == 0 ? &from_ : nullptr;
}

void RowFinder::step() {
  at_ = At::kNowhere;  // if it fails
  at_ = from_.step() ? At::kRow : At::kEnd;
}

void RowFinder::done() {
  if (at_ == At::kRow) from_.reset();
  at_ = At::kNowhere;
}

namespace {

constexpr std::uint16_t kFirstLevel = 1;

// A row with more has pages to itself. Ref: https://www.sqlite.org/fileformat2.html#b_tree_pages
constexpr std::size_t kMostBytesInPage = 900;

TableDescription with_columns(TableDescription table, std::size_t columns) {
  table.columns.resize(columns);
  return table;
}

/// Those that the table was made with. They are in front.
std::size_t first_columns(const TableDescription& table) {
  const auto added = std::find_if(table.columns.begin(), table.columns.end(),
                                  [](const Column& column) { return column.since != 0; });
  return static_cast<std::size_t>(added - table.columns.begin());
}

}  // namespace

struct CheckpointTable::Statements {
  Statements(Connection& connection, const TableDescription& stored)
      : finder(connection, stored),
        upsert(connection, upsert_sql(stored)),
        remove(connection, remove_sql(stored)) {}
  RowFinder finder;
  Statement upsert, remove;
};

CheckpointTable::CheckpointTable(Connection& connection, const TableDescription& description)
    : connection_(connection), description_(description) {
  INVARIANT(description.key_columns > 0 && description.key_columns <= first_columns(description),
            "a table has a key from the beginning");
  find_stored();
  if (!exists() && description.since == kFirstLevel) widen(first_columns(description));
}

CheckpointTable::~CheckpointTable() = default;

void CheckpointTable::find_stored() {
  Statement find(connection_, "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name IN (?, ?)");
  if (!find.bind_text(0, description_.name).bind_text(1, rows_name_).step()) return use(0);
  const std::string sql(find.bytes(0));
  find.reset();
  for (std::size_t columns = description_.columns.size(); columns >= first_columns(description_); --columns) {
    if (sql == create_table_sql(stored_as(columns))) return use(columns);
  }
  throw ForeignFormat(
      "table " + std::string(description_.name) + " of the checkpoint \"" + connection_.path() +
      "\" does not have the columns that this version expects; run the version of Holdfast that wrote it");
}

TableDescription CheckpointTable::stored_as(std::size_t columns) const {
  TableDescription table = with_columns(description_, columns);
  if (std::ranges::count(table.columns, kValueIdColumn, &Column::name) > 0) table.name = rows_name_;
  return table;
}

void CheckpointTable::use(std::size_t columns) {
  statements_.reset();
  stored_ = stored_as(columns);
  if (columns > 0) statements_ = std::make_unique<Statements>(connection_, stored_);
}

void CheckpointTable::widen(std::size_t columns) {
  const TableDescription wide = stored_as(columns);
  const std::string name(description_.name);
  if (has_value_ids()) connection_.execute(("DROP VIEW " + name).c_str());
  if (!exists()) {
    connection_.execute(create_table_sql(wide).c_str());
  } else {
    if (wide.name != stored_.name)
      connection_.execute(("ALTER TABLE " + name + " RENAME TO \"" + rows_name_ + "\"").c_str());
    for (std::size_t added = stored_.columns.size(); added < columns; ++added) {
      connection_.execute(add_column_sql(wide, wide.columns[added]).c_str());
    }
  }
  use(columns);
  if (has_value_ids()) connection_.execute(create_view_sql(with_columns(description_, columns)).c_str());
}

void CheckpointTable::make_room_for(std::span<const RowChange> changes) {
  if (stored_.columns.size() == description_.columns.size()) return;
  std::size_t columns = 0;
  for (const RowChange& change : changes) {
    if (!change.removed) columns = std::max(columns, cells_in_use(change.cells, description_.columns));
  }
  if (columns > stored_.columns.size()) widen(columns);
}

Result<void> CheckpointTable::load(const std::function<Result<void>(const Row& row)>& take,
                                   TableDigest& found) {
  if (!exists()) return {};
  Row row;
  Statement select(connection_, select_sql(stored_));
  while (select.step()) {
    read_row(select, stored_.columns, row);
    fill_up(row, description_.columns);
    found.put_in(checksum_of(row, description_.columns));
    if (Result<void> taken = take(row); !taken) return taken;
  }
  return {};
}

std::vector<Row> CheckpointTable::read_range(const Row& begin, const Row& end, std::size_t most) {
  std::vector<Row> rows;
  if (!exists()) return rows;
  Statement select(connection_, select_from_sql(stored_));
  bind_cells(select, begin, stored_.key_columns);
  while (rows.size() < most && select.step() && compare_keys(select, end, stored_.key_columns) < 0)
    read_row(select, stored_.columns, rows.emplace_back());
  return rows;
}

/// The rows as they were are read first: their pages must be fetched to change them in any case.
void CheckpointTable::write(std::span<const RowChange> changes, TableDigest& digest, Erasure& erasure) {
  make_room_for(changes);
  if (!exists()) return;  // removals of rows that it never had
  for (const RowChange& change : changes) {
    const bool is_scanned = scan_ && compare_keys(change.cells, scan_->next, stored_.key_columns) < 0;
    if (const Statement* before = statements_->finder.find(change.cells)) {
      const std::uint32_t checksum = checksum_of(*before, stored_.columns);
      digest.take_out(checksum);
      if (is_scanned) scan_->digest.take_out(checksum);
      const std::size_t bytes = bytes_of(*before, stored_.columns);
      if (bytes > kMostBytesInPage) erasure.add(bytes);
    }
    if (change.removed) continue;
    const std::uint32_t checksum = checksum_of(change.cells, description_.columns);
    digest.put_in(checksum);
    if (is_scanned) scan_->digest.put_in(checksum);
  }
  statements_->finder.done();

  for (const RowChange& change : changes) {
    Statement& statement = change.removed ? statements_->remove : statements_->upsert;
    bind_cells(statement, change.cells, change.removed ? stored_.key_columns : stored_.columns.size());
    statement.run();
  }
}

std::optional<TableDigest> CheckpointTable::scan(std::size_t& budget) {
  constexpr std::size_t kRowOverheadBytes = 64;
  if (!exists()) return TableDigest();
  const std::optional<Scan> from = std::exchange(scan_, std::nullopt);
  TableDigest digest = from ? from->digest : TableDigest();
  Statement rows(connection_, from ? select_from_sql(stored_) : select_sql(stored_));
  if (from) bind_cells(rows, from->next, stored_.key_columns);
  while (rows.step()) {
    // A damaged key may be out of order, and must not send the scan back.
    if (budget == 0 && (!from || compare_keys(rows, from->next, stored_.key_columns) > 0)) {
      scan_ = Scan{{}, digest};
      read_row(rows, stored_.columns, scan_->next);
      return std::nullopt;
    }
    digest.put_in(checksum_of(rows, stored_.columns));
    budget -= std::min(budget, kRowOverheadBytes + bytes_of(rows, stored_.columns));
  }
  return digest;
}

}  // namespace holdfast::storage
