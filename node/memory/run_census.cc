#include "node/memory/run_census.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/limits.h"

namespace holdfast::node {

namespace {

constexpr std::size_t kSampledRuns = 128;

/// A prefix ends with a separator, as in `holdfast usage`. Requires: names with a common prefix are adjacent.
std::string majority_prefix(const std::vector<std::string>& names) {
  std::string_view longest;
  for (std::size_t first = 0, last = names.size() * 2 / 3; last < names.size(); ++first, ++last) {
    const std::string_view common(names[first].begin(), std::ranges::mismatch(names[first], names[last]).in1);
    const std::size_t separator = common.find_last_of("/:.-_");
    if (separator != std::string_view::npos && separator >= longest.size())
      longest = common.substr(0, separator + 1);
  }
  return std::string(longest);
}

}  // namespace

void RunCensus::advance(const lock::Runs::Table& runs) {
  if (!next_) {
    const std::size_t change = std::max(runs.size(), table_size_) - std::min(runs.size(), table_size_);
    if (change <= table_size_ / kSampledRuns) return;
    table_size_ = runs.size();
    next_.emplace();
  }
  const std::size_t stride = table_size_ / kSampledRuns + 1;
  const std::size_t slice_end = visited_ + limits::kMaxListPageItems;
  for (auto run = runs.lower_bound(*next_); run != runs.end(); ++run) {
    if (visited_ == slice_end) {
      next_ = run->first;
      return;
    }
    if (visited_++ % stride == 0) sample_.push_back(run->first.first + '/');
  }
  prefix_ = majority_prefix(std::exchange(sample_, {}));
  next_.reset();
}

}  // namespace holdfast::node
