#include <algorithm>
#include <utility>

#include "config/config_table.h"
#include "config/key_memory.h"

/// Loads and migrates the large values. Ref: docs/internals/design.md#large-values
namespace holdfast::config {

static_assert(uncounted_bytes(ConfigTable::kLargeValueBytes) == 0, "a smaller value never counts for more");

Result<void> ConfigTable::load_values(ValueId last_id, const ValueReader& read) {
  last_value_id_ = last_id;
  std::vector<std::pair<ValueId, Row*>> wanted;
  for (auto& [key, row] : rows_) {
    if (row.now.lacks_value()) wanted.emplace_back(row.now.value_id(), &row);
  }
  std::ranges::sort(wanted, {}, &std::pair<ValueId, Row*>::first);  // the order of the file
  for (const auto& [id, row] : wanted) {
    if (id > last_id || !read)
      return fail(Errc::kCorrupt, "a key of the checkpoint refers to an unknown value");
    const Result<Blob> value = read(id);
    if (!value) return fail(value.error());
    replace(*row, row->now.with_value(value->view(), id));
  }
  return {};
}

std::vector<KeyValue> ConfigTable::migrate_values(std::size_t most_bytes) {
  std::vector<KeyValue> migrated;
  std::size_t bytes = 0;
  auto row = rows_.lower_bound(migrate_next_);
  for (std::size_t looks = StaleRowTracker::kLooks; row != rows_.end() && looks > 0 && bytes < most_bytes;
       ++row, --looks) {
    const KeyValue& now = row->second.now;
    if (!is_unmigrated(now)) continue;
    replace(row->second, now.with_value(now.value(), ++last_value_id_));
    stale_rows_.written(now);
    bytes += now.text_bytes();
    migrated.push_back(now);
  }
  migrate_next_ = row == rows_.end() ? std::string() : row->first;
  return migrated;
}

}  // namespace holdfast::config
