#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::rpc {

struct UsageGroup {
  std::string name;
  bool is_prefix = false;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  friend bool operator==(const UsageGroup&, const UsageGroup&) = default;
};

struct UsageList {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  std::vector<UsageGroup> largest = {};  ///< largest first; groups may contain each other
};

/// Finds the names and prefixes that use the most bytes, in one pass and in constant memory.
///
/// A prefix ends with one of the separators / : . - _ and is reported only if it contains more than one of
/// the names or longer prefixes directly below it. So "app/" is left out if all of it is in "app/logs/".
class LargestPrefixes {
 public:
  /// `common`: the length of a prefix that all names have.
  LargestPrefixes(std::size_t limit, std::size_t common) : limit_(limit), common_(common) {}

  /// Requires: names come in sorted order. A name may be repeated.
  void add(std::string_view name, std::uint64_t count, std::uint64_t bytes);
  UsageList finish() &&;

 private:
  struct Open {
    UsageGroup group;
    std::size_t children = 0;
  };

  void close_last();

  std::size_t limit_;
  std::size_t common_;
  std::vector<Open> open_;  // the groups that contain the last name, shortest first
  UsageList list_;
};

/// Inserts the group if it is among the `limit` largest. Of equal groups, the earlier one comes first.
void keep_largest(std::vector<UsageGroup>& largest, UsageGroup group, std::size_t limit);

}  // namespace holdfast::rpc
