#include "state/backup_rows.h"

#include <algorithm>
#include <utility>

#include "state/feature_level.h"
#include "state/history.h"
#include "state/row_codec.h"

namespace holdfast::state {

namespace {

// Beside its key and value.
constexpr std::size_t kChangeBytes = 200;

}  // namespace

Result<bool> BackupRows::take(std::size_t table, const Row& row) {
  if (table == kMetaTable) {
    RowReader read(row);
    std::string name = read.text();
    meta_[std::move(name)] = read.number();
    if (auto whole = read.complete(table); !whole) return fail(whole.error());
    return false;
  }
  if (table == kTokensTable) {
    RowReader read(row);
    read.view();
    return !read_token(read).lease;  // logins are left out
  }
  return table != kMembersTable && table != kMemberLevelsTable && table != kHistoryMarksTable &&
         table != kEventMembersTable;
}

std::uint64_t BackupRows::number(const char* name, std::uint64_t if_absent) const {
  const auto found = meta_.find(name);
  return found == meta_.end() ? if_absent : found->second;
}

/// Rows of a checkpoint of format 1 lack nothing.
Revision BackupRows::history_wanted() const {
  return Revision(number("config_rows_revision", number("revision", 0))).next();
}

Result<void> BackupRows::add_history(const Blob& pack) {
  const auto changes = decode_new_values(pack);
  if (!changes) return fail(changes.error());
  for (const config::Change& change : *changes) {
    if (change.revision() < history_wanted()) continue;
    last_change_ = change.revision();
    bytes_ += kChangeBytes + change.key().size() + change.value().size();
    const auto [found, is_new] = changes_.try_emplace(std::string(change.key()), change);
    if (is_new) continue;
    bytes_ -= kChangeBytes + change.key().size() + found->second.value().size();
    found->second = change;
  }
  if (!last_change_) return {};  // the rows lack nothing of this pack
  const auto ranges = decode_deleted_ranges(pack);
  if (!ranges) return fail(ranges.error());
  for (const auto& [begin, end] : *ranges) {
    changes_.erase(changes_.lower_bound(begin), changes_.lower_bound(end));
    removed_ranges_.push_back({kConfigTable, true, {begin, end}});
    bytes_ += kChangeBytes + begin.size() + end.size();
  }
  return {};
}

std::vector<RowChange> BackupRows::take_changes() {
  std::vector<RowChange> rows = std::exchange(removed_ranges_, {});
  rows.reserve(rows.size() + changes_.size());
  for (const auto& [key, change] : changes_) {
    RowChange& row = rows.emplace_back(RowChange{kConfigTable, !change.is_put(), {}});
    add_key(row.cells, key);
    if (change.is_put()) add_cells(row.cells, change);
  }
  changes_.clear();
  bytes_ = 0;
  return rows;
}

Result<std::vector<RowChange>> BackupRows::finish() {
  const Revision whole = history_wanted().previous();
  const Revision changed(number("config_revision", whole.value()));
  if (changed > whole && last_change_ != changed) {
    return fail(Errc::kCorrupt, "the checkpoint's history does not lead up to revision " +
                                    std::to_string(changed.value()) +
                                    ", the last change of its configuration");
  }
  auto meta = meta_;
  const std::uint64_t revision = number("revision", 0);
  meta["config_revision"] = changed.value();
  meta["config_rows_revision"] = revision;
  meta["history_first_revision"] = Revision(revision).next().value();
  meta["history_limited"] = 1;
  meta["history_bytes"] = 0;
  meta["history_changed_ms"] = number("cluster_time_ms", 0);
  meta["feature_level"] =
      std::max<std::uint64_t>(number("feature_level", level::kFirst), level::kSecondRelease);
  meta["backup_made"] = made_;
  std::vector<RowChange> rows = take_changes();
  for (const auto& [name, value] : meta) {
    RowChange& row = rows.emplace_back(RowChange{kMetaTable, false, {}});
    add_key(row.cells, name);
    add_cells(row.cells, value);
  }
  return rows;
}

}  // namespace holdfast::state
