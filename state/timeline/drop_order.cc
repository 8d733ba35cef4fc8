#include "state/timeline/drop_order.h"

#include <vector>

namespace holdfast::timeline {

namespace {

constexpr int kMaxFolderDepth = 3;

/// Splits "shop/jobs/order-12" into "shop/", "jobs/", "order-" and "12".
std::vector<std::string_view> folder_path(std::string_view subject) {
  std::vector<std::string_view> path;
  const auto split_after = [&](std::string_view separators) {
    const std::size_t last = subject.find_first_of(separators);
    if (last == std::string_view::npos) return;
    path.push_back(subject.substr(0, last + 1));
    subject.remove_prefix(last + 1);
  };
  for (int depth = 0; depth < kMaxFolderDepth; ++depth) split_after("/:");
  split_after("-_.");
  path.push_back(subject);
  // Otherwise each name that starts with a random ID would be a folder of its own.
  if (path.front().find_first_of("0123456789") != std::string_view::npos) path.insert(path.begin(), "0");
  return path;
}

}  // namespace

void DropOrder::update(std::string_view subject, const std::set<std::uint64_t>& numbers) {
  const std::vector<std::string_view> path =
      has_folders_ ? folder_path(subject) : std::vector<std::string_view>{subject};
  set_rank(root_, path, numbers.empty() ? Rank() : Rank(numbers.size(), ~*numbers.begin()));
}

void DropOrder::set_rank(Branch& branch, std::span<const std::string_view> path, Rank rank) {
  if (path.empty()) {
    branch.rank = rank;
    return;
  }
  const auto position = branch.children.try_emplace(std::string(path.front())).first;
  Branch& child = position->second;
  branch.child_ranks.erase(child.rank);
  branch.rank.first -= child.rank.first;
  set_rank(child, path.subspan(1), rank);
  branch.rank.first += child.rank.first;
  if (child.rank.first > 0) {
    branch.child_ranks.insert(child.rank);
  } else {
    branch.children.erase(position);
  }
  branch.rank.second = branch.child_ranks.empty() ? 0 : branch.child_ranks.rbegin()->second;
}

}  // namespace holdfast::timeline
