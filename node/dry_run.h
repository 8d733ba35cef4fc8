#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace holdfast::node {

/// The bytes that writes add to the use of each quota, by the quota's name. Negative if they free memory.
using Growth = std::map<std::string, std::int64_t>;
/// The name of the memory quota in a Growth.
inline const std::string kWholeState;
/// Further totals that a dry run passes on to the next one. The name of a quota cannot contain a tab.
inline const std::string kHistoryTotal = "\thistory";  ///< the part of kWholeState that compaction frees
inline const std::string kWrittenTotal = "\twritten";  ///< the size of the written keys and values

inline std::int64_t growth_of(const Growth& growth, const std::string& quota) {
  const auto found = growth.find(quota);
  return found != growth.end() ? found->second : 0;
}

inline std::uint64_t grown_by(std::uint64_t used, std::int64_t bytes) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(static_cast<std::int64_t>(used) + bytes, 0));
}

/// The leader's verdict on a transaction that it has not proposed.
struct DryRun {
  static constexpr std::size_t kMaxMessages = 20;

  struct Violation {
    std::uint32_t step = 0;  ///< an index into Transaction::then
    std::string message;     ///< empty after the first kMaxMessages violations
  };

  std::vector<Violation> violations;  ///< of rules. If there are any, the quotas were not checked.
  Growth growth;                      ///< of this transaction and the earlier parts of the same change
  std::vector<std::string> warnings = {};
};

}  // namespace holdfast::node
