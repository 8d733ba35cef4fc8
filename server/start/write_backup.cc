#include "server/start/write_backup.h"

#include <chrono>
#include <iterator>
#include <utility>
#include <vector>

#include "state/backup_rows.h"
#include "state/row_codec.h"
#include "state/rows.h"
#include "storage/backup/backup_writer.h"

namespace holdfast::server {

namespace {

class Content : public storage::BackupContent {
 public:
  explicit Content(std::uint64_t made) : rows_(made) {}
  Result<bool> take(std::size_t table, const Row& row) override { return rows_.take(table, row); }
  Revision history_wanted() const override { return rows_.history_wanted(); }
  Result<void> add_history(const Blob& pack) override { return rows_.add_history(pack); }
  std::size_t bytes() const override { return rows_.bytes(); }
  std::vector<RowChange> take_changes() override { return rows_.take_changes(); }
  Result<std::vector<RowChange>> finish() override { return rows_.finish(); }
  Index applied() const override { return rows_.applied(); }

 private:
  state::BackupRows rows_;
};

/// Rows of the checkpoint, and over them what a machine has changed since.
class LaterContent final : public Content {
 public:
  LaterContent(std::uint64_t made, state::Machine& machine) : Content(made), machine_(machine) {}

  Result<std::vector<RowChange>> finish() override {
    machine_.freeze();
    for (auto packs = machine_.take_history(kAtOnce); !packs.empty();
         packs = machine_.take_history(kAtOnce)) {
      for (state::HistoryPack& pack : packs) {
        // The checkpoint does not have these values, so they go into the rows.
        for (config::Change& change : pack.changes) {
          if (change.value_id() != 0) change = change.with_value(change.value(), 0);
        }
        if (auto added = add_history(state::encode_history(pack.changes)); !added) return fail(added.error());
      }
    }
    std::vector<RowChange> changes;
    for (auto rows = machine_.take_rows(kAtOnce); !rows.empty(); rows = machine_.take_rows(kAtOnce)) {
      for (RowChange& row : rows) {
        const Result<bool> is_kept = row.removed ? true : take(row.table, row.cells);
        if (!is_kept) return fail(is_kept.error());
        if (*is_kept) changes.push_back(std::move(row));
      }
    }
    auto rest = Content::finish();
    if (rest) {
      rest->insert(rest->begin(), std::make_move_iterator(changes.begin()),
                   std::make_move_iterator(changes.end()));
    }
    return rest;
  }

 private:
  static constexpr std::size_t kAtOnce = 1000;
  state::Machine& machine_;
};

}  // namespace

WallTime unix_time() {
  return std::chrono::duration_cast<WallTime>(std::chrono::system_clock::now().time_since_epoch());
}

std::uint64_t unix_seconds() {
  return static_cast<std::uint64_t>(std::chrono::floor<std::chrono::seconds>(unix_time()).count());
}

Result<storage::BackupFacts> write_backup(const storage::Location& checkpoint,
                                          const storage::Location& backup,
                                          std::function<Result<void>()> go_on) {
  Content content(unix_seconds());
  return storage::write_backup({checkpoint, "", backup, state::table_descriptions(), std::move(go_on)},
                               content);
}

Result<storage::BackupFacts> write_backup(const storage::Location& checkpoint, const std::string& data_id,
                                          state::Machine& machine, const storage::Location& backup) {
  LaterContent content(unix_seconds(), machine);
  const auto go_on = [] { return Result<void>(); };
  return storage::write_backup({checkpoint, data_id, backup, state::table_descriptions(), go_on}, content);
}

Result<void> raise_revision(const storage::Location& checkpoint, Index applied, Revision revision) {
  const auto meta = [](const char* name, Revision value) {
    return RowChange{state::kMetaTable, false, {std::string(name), static_cast<std::int64_t>(value.value())}};
  };
  return storage::write_rows(checkpoint, state::table_descriptions(), applied,
                             [&](const storage::AddRow& add) {
                               auto added = add(meta("config_rows_revision", revision));
                               if (added) added = add(meta("history_first_revision", revision.next()));
                               return added ? add(meta("revision", revision)) : added;
                             });
}

}  // namespace holdfast::server
