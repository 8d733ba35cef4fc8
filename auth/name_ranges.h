#pragma once

#include <string_view>
#include <vector>

namespace holdfast::auth {

/// A set of names as sorted ranges that neither overlap nor touch. It borrows the ranges' text.
class NameRanges {
 public:
  struct Range {
    std::string_view begin;
    std::string_view end;  ///< exclusive; empty: no end
  };

  NameRanges() = default;
  /// Accepts ranges in any order, including empty and overlapping ranges.
  explicit NameRanges(std::vector<Range> ranges);
  static NameRanges all() { return NameRanges({Range{}}); }

  const std::vector<Range>& ranges() const { return ranges_; }
  /// Returns the range that contains `name`, or null.
  const Range* find(std::string_view name) const;
  bool contains(std::string_view name) const { return find(name) != nullptr; }
  bool overlaps(const Range& other) const {
    const Range* const range = first_ending_after(other.begin);
    return range != nullptr && (other.end.empty() || range->begin < other.end);
  }

  /// Returns the first entry of a sorted map, from `entry` on, whose name is in the set. Skips a gap in one
  /// step.
  template <typename Map>
  typename Map::const_iterator seek(const Map& map, typename Map::const_iterator entry) const {
    while (entry != map.end()) {
      const Range* const range = first_ending_after(entry->first);
      if (range == nullptr) return map.end();
      if (range->begin <= entry->first) break;
      entry = map.lower_bound(range->begin);
    }
    return entry;
  }

 private:
  const Range* first_ending_after(std::string_view name) const;

  std::vector<Range> ranges_;
};

}  // namespace holdfast::auth
