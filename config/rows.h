#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "config/key_history.h"
#include "config/key_value.h"

namespace holdfast::config {

struct Row {
  KeyValue now;        ///< its last put; of a deleted key, the deletion
  KeyHistory history;  ///< empty if `now` is the only version that can be asked for

  friend bool operator==(const Row& a, const Row& b) { return a.now == b.now; }
};
using Rows = std::map<std::string, Row, std::less<>>;

/// A hash index over the rows, with open addressing and linear probing. A lookup usually reads one cache line
/// of the index, and no row with another key. The index is sharded, so that each rehash is short.
class RowIndex {
 public:
  /// Call after a row was inserted.
  void inserted(Rows::iterator row);
  /// Call before a row is erased.
  void erasing(Rows::const_iterator row);
  /// Returns: null if there is no such row; valid until the next change.
  const Rows::iterator* find(std::string_view key) const;

 private:
  static constexpr std::size_t kShards = 256;

  struct Slot {
    std::size_t hash = 0;  // zero: the slot is free
    Rows::iterator row;
  };
  struct Shard {
    std::vector<Slot> slots;  // zero or a power of two, of which at most three quarters are used
    std::size_t used = 0;

    std::size_t wrap(std::size_t position) const { return position & (slots.size() - 1); }
    std::size_t home(std::size_t hash) const { return wrap(hash / kShards); }
    void place(const Slot& slot);
    void rehash(std::size_t size);
  };

  std::vector<Shard> shards_ = std::vector<Shard>(kShards);
};

/// How many rows lie between two of them, without a walk over all: of a million, some thousand steps. It
/// counts neighbouring rows together, and knows where each such group begins.
class RowCounts {
 public:
  /// Call after a row was inserted.
  void inserted(Rows::const_iterator row);
  /// Call before a row is erased.
  void erasing(Rows::const_iterator row);
  /// Rows in [first, last).
  std::size_t between(const Rows& rows, Rows::const_iterator first, Rows::const_iterator last) const;

 private:
  static constexpr std::size_t kMostInGroup = 1024;
  static constexpr std::size_t kFewInGroup = kMostInGroup / 4;

  struct Group {
    Rows::const_iterator first;
    std::size_t count = 0;
  };
  // By the key of the first row, which has the bytes.
  using Groups = std::map<std::string_view, Group>;

  Groups::iterator group_of(std::string_view key);
  /// Returns: the same group, which begins with another row now.
  Groups::iterator begin_with(Groups::iterator group, Rows::const_iterator first);
  void split(Groups::iterator group);

  Groups groups_;
};

}  // namespace holdfast::config
