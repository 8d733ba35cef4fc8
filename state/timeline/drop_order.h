#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::timeline {

/// Chooses the event that a full group drops next: the oldest event of the subject with the most events.
///
/// With folders, the choice descends through the folders with the most events, so that many names in one
/// folder displace only each other. All members must drop the same events: DO NOT CHANGE THE RULES.
class DropOrder {
 public:
  explicit DropOrder(bool has_folders = false) : has_folders_(has_folders) {}

  bool has_folders() const { return has_folders_; }
  /// `numbers`: those of all events of the subject.
  void update(std::string_view subject, const std::set<std::uint64_t>& numbers);
  /// Requires: there is an event.
  std::uint64_t next() const { return ~root_.rank.second; }

 private:
  /// The number of events, and the inverted number of the event to drop. The highest rank loses an event.
  using Rank = std::pair<std::size_t, std::uint64_t>;
  /// A folder or a subject.
  struct Branch {
    Rank rank = {};
    std::map<std::string, Branch> children = {};
    std::set<Rank> child_ranks = {};
  };

  static void set_rank(Branch& branch, std::span<const std::string_view> path, Rank rank);

  bool has_folders_;
  Branch root_;
};

}  // namespace holdfast::timeline
