#include "storage/checkpoint/history_table.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "storage/checkpoint/checkpoint_digests.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {
namespace {

// A pack contains all values that one delete removed, so it can be as large as the state. Above this size,
// a read bypasses the copy that SQLite makes of a column.
constexpr std::size_t kLargePackBytes = 4 << 20;

/// About what a pack occupies: with its row's other columns, and with what leads from page to page.
std::uint64_t bytes_in_file(std::uint64_t changes) { return changes + changes / 1024 + 40; }

BlobHandle open_pack(Connection& connection, Revision first, Access access) {
  return {connection, "history", "changes", static_cast<std::int64_t>(first.value()), access};
}

}  // namespace

HistoryTable::HistoryTable(Connection& connection, Revision last)
    : connection_(connection),
      add_(connection,
           "INSERT INTO history (first_revision, last_revision, previous_revision, checksum, changes) "
           "VALUES (?, ?, ?, ?, ?)"),
      // Rows of a checkpoint that is not committed lie behind everything that is: the second parameter.
      read_(connection,
            "SELECT first_revision, last_revision, previous_revision, checksum, "
            "CASE WHEN length(changes) <= ?3 THEN changes END FROM history "
            "WHERE first_revision >= coalesce((SELECT max(first_revision) FROM history "
            "WHERE first_revision <= ?1), 0) "
            "AND last_revision >= ?1 AND last_revision <= ?2 ORDER BY first_revision"),
      oldest_(connection,
              "SELECT first_revision, last_revision, length(changes) FROM history "
              "ORDER BY first_revision LIMIT 1"),
      remove_(connection, "DELETE FROM history WHERE first_revision = ?"),
      sizes_(connection,
             "SELECT last_revision, length(changes) FROM history "
             "WHERE first_revision > ? AND last_revision <= ? ORDER BY first_revision LIMIT ?") {
  read_start();
  Statement newest(connection, "SELECT last_revision FROM history ORDER BY first_revision DESC LIMIT 1");
  const Revision found = newest.step() ? Revision(newest.number(0)) : extent_.dropped;
  if (found != last) damaged("its history does not end at the expected revision");
}

void HistoryTable::damaged(const std::string& what) const { damaged_checkpoint(connection_.path(), what); }

void HistoryTable::read_start() {
  if (connection_.query("SELECT 1 FROM sqlite_schema WHERE name = 'history_start'").empty()) return;
  Statement start(connection_, "SELECT dropped_revision, checksum FROM history_start WHERE one = 1");
  if (start.step()) extent_.dropped = Revision(start.number(0));
  if (!extent_.dropped || start.number(1) != crc32c_number(0, extent_.dropped.value())) {
    damaged("the checksum of the start of its history does not match");
  }
}

/// Whoever can drop history knows the table: older versions are told so by it.
void HistoryTable::write_start(Revision dropped) {
  const auto text = [](std::uint64_t number) { return std::to_string(static_cast<std::int64_t>(number)); };
  const std::string sql =
      "CREATE TABLE IF NOT EXISTS history_start (one INTEGER PRIMARY KEY CHECK (one = 1), "
      "dropped_revision INTEGER NOT NULL, checksum INTEGER NOT NULL) STRICT; "
      "REPLACE INTO history_start VALUES (1, " +
      text(dropped.value()) + ", " + text(crc32c_number(0, dropped.value())) + ")";
  connection_.execute(sql.c_str());
}

void HistoryTable::add(Revision previous, const node::HistoryRow& row) {
  add_.bind_number(0, row.first.value())
      .bind_number(1, row.last.value())
      .bind_number(2, previous.value())
      .bind_number(3, checksum_of(previous, row))
      .bind_zeros(4, row.changes.size())
      .run();
  // SQLite would copy a bound value into a record first, and from there into the pages.
  open_pack(connection_, row.first, Access::kReadWrite).write(row.changes.view());
}

std::vector<node::HistoryRow> HistoryTable::read(Revision from, Revision last, std::size_t most_bytes) {
  std::vector<node::HistoryRow> rows;
  std::size_t bytes = 0;
  // A statement that damage has stopped halfway would block WAL checkpoints.
  const std::unique_ptr<Statement, void (*)(Statement*)> reset(&read_,
                                                               [](Statement* read) { read->reset(); });
  read_.bind_number(0, from.value()).bind_number(1, last.value()).bind_number(2, kLargePackBytes);
  while ((rows.empty() || bytes < most_bytes) && read_.step()) {
    node::HistoryRow row{Revision(read_.number(0)), Revision(read_.number(1)), Blob(read_.bytes(4))};
    if (row.changes.empty()) row.changes = open_pack(connection_, row.first, Access::kReadOnly).read();
    const Revision previous(read_.number(2));
    if (read_.number(3) != checksum_of(previous, row)) {
      damaged("the checksum of its history at revision " + std::to_string(row.first.value()) +
              " does not match");
    }
    // The first row may begin behind `from` only if no row before it could hold that revision.
    const bool gap = rows.empty() ? row.first > from && previous != extent_.dropped && previous >= from
                                  : previous != rows.back().last;
    if (gap) damaged("its history has a gap before revision " + std::to_string(row.first.value()));
    bytes += row.changes.size();
    rows.push_back(std::move(row));
  }
  if (rows.empty() && from <= last && extent_.dropped < last) damaged("its history is missing");
  return rows;
}

Revision HistoryTable::end_of_damage(Revision from, Revision last) {
  try {
    Statement next(connection_,
                   "SELECT first_revision FROM history WHERE first_revision > ? ORDER BY 1 LIMIT 1");
    if (next.bind_number(0, from.value()).step()) last = std::min(last, Revision(next.number(0)).previous());
  } catch (const StorageFailure& failure) {
    if (!failure.is_damage()) throw;
  }
  return std::max(from, last);
}

std::uint64_t HistoryTable::drop(Revision first, std::size_t most_bytes) {
  std::uint64_t removed = 0;
  while (removed < most_bytes && oldest_.step()) {
    const std::int64_t oldest = oldest_.integer(0);
    const Revision last(oldest_.number(1));
    const std::uint64_t bytes = bytes_in_file(oldest_.number(2));
    oldest_.reset();
    if (last >= first) break;
    if (!committed_extent_) committed_extent_ = extent_;
    remove_.bind(0, oldest).run();
    removed += bytes;
    if (last <= extent_.counted) extent_.bytes -= bytes;
    extent_.dropped = last;
    extent_.counted = std::max(extent_.counted, last);
  }
  if (removed > 0) write_start(extent_.dropped);
  return removed;
}

void HistoryTable::rolled_back() {
  if (committed_extent_) extent_ = *std::exchange(committed_extent_, std::nullopt);
}

std::uint64_t HistoryTable::bytes_below(Revision first) {
  // The length alone: no page of a pack is read but the first.
  Statement sum(connection_,
                "SELECT cast(total(bytes) AS INTEGER) FROM (SELECT length(changes) AS bytes FROM history "
                "WHERE first_revision < ? ORDER BY first_revision LIMIT 10000)");
  return sum.bind_number(0, first.value()).step() ? sum.number(0) : 0;
}

bool HistoryTable::count(Revision last, std::size_t most_packs) {
  if (extent_.counted >= last) return false;
  std::size_t packs = 0;
  sizes_.bind_number(0, extent_.counted.value()).bind_number(1, last.value()).bind_number(2, most_packs);
  for (; sizes_.step(); ++packs) {
    extent_.counted = Revision(sizes_.number(0));
    extent_.bytes += bytes_in_file(sizes_.number(1));
  }
  return packs == most_packs;
}

}  // namespace holdfast::storage
