#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast {

/// The estimated memory of a table's named items: the total, and the part in each range that has a quota.
class MemoryMeter {
 public:
  struct Range {
    std::string end;  ///< exclusive; empty: to the last name
    std::string quota;
    std::size_t bytes = 0;
  };

  void add(std::string_view name, std::size_t bytes) {
    total_ += bytes;
    if (Range* const range = find_in(ranges_, name)) range->bytes += bytes;
  }
  void remove(std::string_view name, std::size_t bytes) {
    total_ -= bytes;
    if (Range* const range = find_in(ranges_, name)) range->bytes -= bytes;
  }
  std::size_t total() const { return total_; }

  /// Returns: the range that contains the name, or null.
  const Range* find(std::string_view name) const { return find_in(ranges_, name); }
  /// Requires: the range overlaps no other, and `range.bytes` is its current use.
  void track(const std::string& begin, Range range) { ranges_.insert_or_assign(begin, std::move(range)); }
  void untrack(const std::string& begin) { ranges_.erase(begin); }

 private:
  template <typename Ranges>
  static auto find_in(Ranges& ranges, std::string_view name) -> decltype(&ranges.begin()->second) {
    if (ranges.empty()) return nullptr;
    auto range = ranges.upper_bound(name);
    if (range == ranges.begin()) return nullptr;
    --range;
    return range->second.end.empty() || name < range->second.end ? &range->second : nullptr;
  }

  std::size_t total_ = 0;
  std::map<std::string, Range, std::less<>> ranges_;  // by the first name
};

}  // namespace holdfast
