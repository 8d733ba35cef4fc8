#include "rpc/reads/largest_prefixes.h"

#include <algorithm>
#include <utility>

namespace holdfast::rpc {

namespace {

constexpr std::string_view kPrefixSeparators = "/:.-_";
constexpr std::size_t kMaxPrefixLevels = 8;
constexpr std::size_t kMaxGroupNameBytes = 256;  // beyond the common prefix

}  // namespace

void keep_largest(std::vector<UsageGroup>& largest, UsageGroup group, std::size_t limit) {
  const auto place = std::partition_point(largest.begin(), largest.end(), [&group](const UsageGroup& other) {
    return other.bytes >= group.bytes;
  });
  if (static_cast<std::size_t>(place - largest.begin()) >= limit) return;
  largest.insert(place, std::move(group));
  if (largest.size() > limit) largest.pop_back();
}

void LargestPrefixes::add(std::string_view name, std::uint64_t count, std::uint64_t bytes) {
  const auto contains_name = [name](const UsageGroup& group) {
    return group.is_prefix ? name.starts_with(group.name) : name == group.name;
  };
  while (!open_.empty() && !contains_name(open_.back().group)) close_last();

  const std::string_view shown = name.substr(0, common_ + kMaxGroupNameBytes);
  std::size_t length = open_.empty() ? common_ : open_.back().group.name.size();
  const bool is_open = !open_.empty() && length == shown.size() &&
                       open_.back().group.is_prefix == (shown.size() < name.size());
  if (!is_open) {
    while (open_.size() < kMaxPrefixLevels) {
      const std::size_t separator = shown.find_first_of(kPrefixSeparators, length);
      if (separator == std::string_view::npos) break;
      length = separator + 1;
      open_.push_back({{std::string(shown.substr(0, length)), true}});
    }
    open_.push_back({{std::string(shown), shown.size() < name.size()}});
  }
  open_.back().group.count += count;
  open_.back().group.bytes += bytes;
  list_.count += count;
  list_.bytes += bytes;
}

void LargestPrefixes::close_last() {
  Open closed = std::move(open_.back());
  open_.pop_back();
  if (!open_.empty()) {
    open_.back().group.count += closed.group.count;
    open_.back().group.bytes += closed.group.bytes;
    ++open_.back().children;
  }
  if (closed.children != 1) keep_largest(list_.largest, std::move(closed.group), limit_);
}

UsageList LargestPrefixes::finish() && {
  while (!open_.empty()) close_last();
  return std::move(list_);
}

}  // namespace holdfast::rpc
