#include "storage/checkpoint/checkpoint_database.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "storage/checkpoint/row_cells.h"
#include "storage/sqlite/failure.h"
#include "storage/sqlite/pragmas.h"

namespace holdfast::storage {
namespace {

constexpr const char* kCheckpointSchema = R"(
  CREATE TABLE image (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    data_id TEXT NOT NULL,
    applied_index INTEGER NOT NULL,
    last_revision INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE image_tables (
    name TEXT PRIMARY KEY,
    row_count INTEGER NOT NULL,
    checksum_sum INTEGER NOT NULL
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE history (
    first_revision INTEGER PRIMARY KEY,
    last_revision INTEGER NOT NULL,
    previous_revision INTEGER NOT NULL,
    checksum INTEGER NOT NULL,
    changes BLOB NOT NULL
  ) STRICT;
)";

// An append to a log that waits behind a sync of so much waits for some milliseconds. Half as much makes
// twice as many syncs and a longer p99 of writes.
constexpr std::size_t kMostUnsyncedBytes = 512 << 10;

// In memory at once while a checkpoint is loaded.
constexpr std::size_t kLoadedHistoryBytes = 1 << 20;

constexpr Format kCheckpointFormat{
    "checkpoint of the state", kCheckpointId,    kCheckpointVersion,     kCheckpointSchema, kPageBytes,
    kMostUnsyncedBytes,        Deleted::kErased, kVersionWithLargeValues};

// The highest feature level that the first release knows: state::level::kFirstRelease.
constexpr std::uint16_t kLevelOfFirstRelease = 4;

}  // namespace

CheckpointDatabase::CheckpointDatabase(const Location& location, const std::vector<TableDescription>& tables,
                                       const std::string& data_id, Ownership ownership)
    : descriptions_(tables), connection_(open_database(location, kCheckpointFormat)) {
  open_tables();
  facts_ = std::make_unique<CheckpointFactsTable>(*connection_, descriptions_);
  committed_ = facts_->read();
  history_ = std::make_unique<HistoryTable>(*connection_, committed_.last_history);
  values_ = std::make_unique<LargeValueTable>(*connection_);
  erasure_ = std::make_unique<Erasure>(*connection_);
  take_owner(data_id, ownership);
  written_ = committed_;
  look_at_pages();
}

CheckpointDatabase::CheckpointDatabase(const Location& location, const std::vector<TableDescription>& tables)
    : descriptions_(tables),
      connection_(std::make_unique<Connection>(location.path, location.vfs, 0, Access::kImmutable)) {
  connection_->execute("PRAGMA cell_size_check=ON; PRAGMA mmap_size=0");
  for (const TableDescription& table : descriptions_)
    tables_.push_back(std::make_unique<CheckpointTable>(*connection_, table));
  facts_ = std::make_unique<CheckpointFactsTable>(*connection_, descriptions_);
  written_ = committed_ = facts_->read();
  history_ = std::make_unique<HistoryTable>(*connection_, committed_.last_history);
  values_ = std::make_unique<LargeValueTable>(*connection_);
}

CheckpointDatabase::~CheckpointDatabase() = default;

void CheckpointDatabase::take_owner(const std::string& data_id, Ownership ownership) {
  if (committed_.data_id == data_id) return;
  if (!committed_.data_id.empty() && ownership == Ownership::kExpected) {
    throw StorageFailure(
        Errc::kCorrupt,
        "the checkpoint \"" + connection_->path() +
            "\" and the log come from different data directories; restore both from the same directory");
  }
  committed_.data_id = data_id;
  Transaction transaction(*connection_);
  facts_->write(committed_);
  transaction.commit();
}

void CheckpointDatabase::open_tables() {
  Transaction transaction(*connection_);
  std::size_t known = 3;  // checkpoint, checkpoint_tables, history
  for (const TableDescription& table : descriptions_) {
    tables_.push_back(std::make_unique<CheckpointTable>(*connection_, table));
    if (tables_.back()->exists()) ++known;
  }
  transaction.commit();
  const std::string present = connection_->query(
      "SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%' "
      "AND name NOT IN ('history_start', 'large_values', 'replaced_values')");
  if (present != std::to_string(known)) {
    throw ForeignFormat(
        "the checkpoint \"" + connection_->path() +
        "\" contains tables that this version does not support; run the version of Holdfast that wrote it");
  }
}

std::uint64_t CheckpointDatabase::rows() const {
  std::uint64_t rows = 0;
  for (const TableDigest& table : committed_.digests) rows += table.rows;
  return rows;
}

Result<void> CheckpointDatabase::load(
    const std::function<Result<void>(std::size_t table, const Row& row)>& take) {
  for (std::size_t table = 0; table < tables_.size(); ++table) {
    TableDigest found;
    const auto take_row = [&](const Row& row) { return take(table, row); };
    if (Result<void> loaded = tables_[table]->load(take_row, found); !loaded) return loaded;
    require_digest(table, found);
  }
  return {};
}

void CheckpointDatabase::require_digest(std::size_t table, const TableDigest& found) const {
  if (found == written_.digests[table]) return;
  damaged_checkpoint(path(),
                     "table " + std::string(descriptions_[table].name) + " does not match its digest");
}

bool CheckpointDatabase::verify(std::size_t most_bytes) {
  if (!std::exchange(verified_.has_started, true)) {
    verified_.history_end = committed_.last_history;
    for (const auto& table : tables_) table->restart_scan();
    values_->restart_verification();
    drop_cached_pages(*connection_);
    facts_->read();
  }
  for (; verified_.tables < tables_.size(); ++verified_.tables) {
    const std::optional<TableDigest> found = tables_[verified_.tables]->scan(most_bytes);
    if (!found) return false;
    require_digest(verified_.tables, *found);
  }
  if (!values_->verify(most_bytes)) return false;
  const std::vector<node::HistoryRow> packs = read_history(verified_.history.next(), most_bytes);
  verified_.history = packs.empty() ? verified_.history_end : packs.back().last;
  return verified_.history >= verified_.history_end;
}

void CheckpointDatabase::verify_values(const std::function<bool()>& may_continue) {
  values_->restart_verification();
  for (std::size_t budget = kLoadedHistoryBytes; may_continue() && !values_->verify(budget);)
    budget = kLoadedHistoryBytes;
}

Result<Blob> CheckpointDatabase::read_value(ValueId id) {
  try {
    return values_->read(id);
  } catch (const StorageFailure& failure) {
    if (!failure.is_damage()) throw;
    return fail(failure.to_error());
  }
}

void CheckpointDatabase::verify_structure() {
  if (const std::string found = connection_->query("PRAGMA quick_check(1)"); found != "ok")
    damaged_checkpoint(path(), found);
}

Result<void> CheckpointDatabase::load_history(
    Revision from, const std::function<Result<void>(const node::HistoryRow& row)>& take) {
  for (;;) {
    const std::vector<node::HistoryRow> rows = read_history(from, kLoadedHistoryBytes);
    if (rows.empty()) return {};
    for (const node::HistoryRow& row : rows) {
      if (Result<void> taken = take(row); !taken) return taken;
    }
    from = rows.back().last.next();
  }
}

/// A WAL checkpoint that fails halfway keeps both the write-ahead log and the pages that it added to the
/// file. Each retry would consume whatever is free by then, including the space that was reserved for the
/// log. Further transactions would do the same, because the write-ahead log cannot be reused before a WAL
/// checkpoint.
void CheckpointDatabase::require_room_for_wal_pages() {
  if (!has_free_ || wal_frames() == 0) return;
  const std::uint64_t file_bytes = file_size();
  if (space_.bytes > file_bytes && !has_free_(space_.bytes - file_bytes))
    throw DiskFull("checkpointing \"" + path() + "\"");
}

std::uint64_t CheckpointDatabase::growth_bytes() {
  const std::uint64_t bytes = std::stoull(connection_->query("PRAGMA page_count")) * kPageBytes;
  return bytes - std::min(bytes, file_size());
}

void CheckpointDatabase::begin_if_needed() {
  if (transaction_) return;
  require_room_for_wal_pages();
  set_cache(*connection_, Cache::kLarge);
  erasure_->start();
  transaction_ = std::make_unique<Transaction>(*connection_);
}

void CheckpointDatabase::abandon() {
  transaction_.reset();
  written_ = committed_;
  facts_->rolled_back();
  for (const auto& table : tables_) table->rolled_back();
  history_->rolled_back();
  values_->rolled_back();
}

std::uint64_t CheckpointDatabase::write(const std::vector<RowChange>& rows,
                                        const std::vector<node::HistoryPack>& history) {
  begin_if_needed();
  for (std::span<const RowChange> rest(rows); !rest.empty();) {
    const std::size_t count = ascending(rest);
    const std::size_t table = rest.front().table;
    tables_[table]->write(rest.first(count), written_.digests[table], *erasure_);
    if (tables_[table]->has_value_ids()) values_->create();
    rest = rest.subspan(count);
  }
  for (const RowChange& row : rows) {
    if (row.value.id != 0) values_->add(row.value);
  }
  std::uint64_t bytes = 0;
  for (const node::HistoryPack& pack : history) {
    const node::HistoryRow row = pack.row();
    const Revision previous = written_.last_history;
    INVARIANT(row.first > previous && row.first <= row.last, "history only grows at its end");
    history_->add(previous, row);
    written_.last_history = row.last;
    bytes += row.changes.size();
    for (const LargeValue& value : pack.values) {
      values_->add(value);
      bytes += value.bytes.size();
    }
    values_->add_replaced(row.last, pack.replaced);
  }
  return bytes;
}

/// Returns: how many of the changes, from the first on, are of one table and in the order of their keys.
std::size_t CheckpointDatabase::ascending(std::span<const RowChange> changes) const {
  const std::size_t table = changes.front().table;
  INVARIANT(table < tables_.size(), "a row belongs to a described table");
  const std::size_t key_columns = descriptions_[table].key_columns;
  std::size_t count = 1;
  while (count < changes.size() && changes[count].table == table &&
         compare_keys(changes[count - 1].cells, changes[count].cells, key_columns) < 0) {
    ++count;
  }
  return count;
}

void CheckpointDatabase::commit(Index applied) {
  INVARIANT(applied >= committed_.applied, "a checkpoint never goes back");
  begin_if_needed();
  written_.applied = applied;
  facts_->write(written_);
  transaction_->commit();
  transaction_.reset();
  erasure_->done();
  history_->committed();
  committed_ = written_;
  look_at_pages();
}

bool CheckpointDatabase::drop_history(Revision first, std::size_t most_bytes) {
  INVARIANT(!in_transaction(), "history is removed between two checkpoints");
  erasure_->start();
  erasure_->add(most_bytes);
  try {
    Transaction transaction(*connection_);
    if (remove_history(first, most_bytes) == 0) return false;
    transaction.commit();
  } catch (const StorageFailure&) {
    if (!connection_->failed()) abandon();
    throw;
  }
  history_->committed();
  look_at_pages();
  return true;
}

std::uint64_t CheckpointDatabase::drop_history_in_transaction(Revision first, std::size_t most_bytes) {
  INVARIANT(in_transaction(), "a slice was written");
  const std::uint64_t removed = remove_history(first, most_bytes);
  erasure_->add(removed);
  return removed;
}

/// All packs go first, so that their values are removed in one batch.
std::uint64_t CheckpointDatabase::remove_history(Revision first, std::size_t most_bytes) {
  const std::uint64_t removed = history_->drop(first, most_bytes);
  return removed > 0 ? removed : values_->remove_replaced(history_->dropped(), most_bytes);
}

bool CheckpointDatabase::count_history(std::size_t most_packs) {
  values_->count();
  return history_->count(committed_.last_history, most_packs);
}

void CheckpointDatabase::checkpoint_wal(WalCheckpoint mode) {
  require_room_for_wal_pages();
  connection_->checkpoint_wal(mode);
  if (mode == WalCheckpoint::kTruncate) set_cache(*connection_, Cache::kSmall);
}

void CheckpointDatabase::look_at_pages() {
  const auto count = [this](const char* of) { return std::stoull(connection_->query(of)) * kPageBytes; };
  space_.bytes = count("PRAGMA page_count");
  space_.unused_bytes = count("PRAGMA freelist_count");
  if (space_.unused_bytes == 0) erasure_->forget_traces();
  space_.has_traces = erasure_->has_left_traces();
  space_.can_shrink = storage::can_shrink(*connection_);
}

void CheckpointDatabase::give_back(std::uint64_t most_bytes) {
  INVARIANT(!in_transaction(), "pages are given back between two checkpoints");
  Transaction transaction(*connection_);
  connection_->execute(("PRAGMA incremental_vacuum(" +
                        std::to_string(std::max<std::uint64_t>(most_bytes / kPageBytes, 1)) + ")")
                           .c_str());
  transaction.commit();
  look_at_pages();
}

bool CheckpointDatabase::is_beyond_first_release() const {
  return std::any_of(tables_.begin(), tables_.end(), [](const auto& table) {
    return table->exists() && table->since() > kLevelOfFirstRelease;
  });
}

bool CheckpointDatabase::should_convert() const {
  return !space_.can_shrink && space_.used_bytes() <= kMostRewrittenBytes && is_beyond_first_release();
}

/// The next VACUUM heeds it.
void CheckpointDatabase::let_copy_shrink() {
  if (is_beyond_first_release()) connection_->execute("PRAGMA auto_vacuum=INCREMENTAL");
}

void CheckpointDatabase::write_copy(const std::string& path) {
  let_copy_shrink();
  storage::write_copy(*connection_, path);
}

void CheckpointDatabase::begin_shrinkable() {
  connection_->execute("PRAGMA auto_vacuum=INCREMENTAL; VACUUM");
  look_at_pages();
}

void CheckpointDatabase::rewrite() {
  INVARIANT(!in_transaction(), "a checkpoint is rewritten between two others");
  let_copy_shrink();
  connection_->execute("VACUUM");
  look_at_pages();
  INVARIANT(!should_convert(), "a checkpoint that is rewritten can shrink if it may");
}

}  // namespace holdfast::storage
