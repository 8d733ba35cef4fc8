#include "auth/name_ranges.h"

#include <algorithm>

namespace holdfast::auth {

NameRanges::NameRanges(std::vector<Range> ranges) {
  std::sort(ranges.begin(), ranges.end(), [](const Range& a, const Range& b) { return a.begin < b.begin; });
  for (const Range& range : ranges) {
    if (!range.end.empty() && range.end <= range.begin) continue;
    if (!ranges_.empty() && ranges_.back().end.empty()) break;
    if (ranges_.empty() || ranges_.back().end < range.begin) {
      ranges_.push_back(range);
    } else if (range.end.empty() || range.end > ranges_.back().end) {
      ranges_.back().end = range.end;
    }
  }
}

const NameRanges::Range* NameRanges::first_ending_after(std::string_view name) const {
  const auto found = std::partition_point(ranges_.begin(), ranges_.end(), [name](const Range& range) {
    return !range.end.empty() && range.end <= name;
  });
  return found == ranges_.end() ? nullptr : &*found;
}

const NameRanges::Range* NameRanges::find(std::string_view name) const {
  const Range* const range = first_ending_after(name);
  return range != nullptr && range->begin <= name ? range : nullptr;
}

}  // namespace holdfast::auth
