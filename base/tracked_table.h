#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "base/changed_rows.h"

namespace holdfast {

/// An ordered table that records its changes for the next checkpoint. See base/changed_rows.h.
template <typename Key, typename Value>
class TrackedTable {
 public:
  using Rows = std::map<Key, Value, std::less<>>;

  const Rows& all() const { return rows_; }
  /// Returns: null if there is no such row.
  const Value* find(const auto& key) const {
    const auto row = rows_.find(key);
    return row == rows_.end() ? nullptr : &row->second;
  }

  void put(const Key& key, Value value) {
    const auto [row, is_new] = rows_.try_emplace(key);
    changes_.touch(key, is_new ? nullptr : &row->second);
    row->second = std::move(value);
  }
  void erase(const Key& key) {
    const auto row = rows_.find(key);
    if (row == rows_.end()) return;
    changes_.touch_erased(key, row->second);
    rows_.erase(row);
  }

  // The checkpoint.
  void load(Key key, Value value) { rows_.insert_or_assign(std::move(key), std::move(value)); }
  void freeze() { changes_.freeze(); }
  auto take(std::size_t most) { return changes_.take(rows_, most); }
  std::size_t pending() const { return changes_.pending(); }

 private:
  Rows rows_;
  ChangedRows<Key, Value> changes_;
};

}  // namespace holdfast
