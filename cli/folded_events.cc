#include "cli/folded_events.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <tuple>

#include "cli/moment.h"

namespace holdfast::cli {

namespace {

constexpr std::size_t kMinFoldedChanges = 3;
constexpr std::size_t kMinFoldedKeys = 20;
constexpr std::size_t kMinBusyChanges = 100;

struct FoldedGroup {
  std::set<std::string> keys = {};
  std::size_t count = 0;
  const client::TimelineEvent* first = nullptr;
  const client::TimelineEvent* last = nullptr;
  std::string folder_pattern = {};  ///< empty if the group is a single key

  void add(const client::TimelineEvent& change) {
    keys.insert(change.key);
    if (count++ == 0) first = &change;
    last = &change;
  }
};

std::string parent_folder(const std::string& key) { return key.substr(0, key.rfind('/') + 1); }

/// Groups the key changes that agree in their type, cause and user, by key and by folder.
class FoldedGroups {
 public:
  FoldedGroups(std::span<const client::TimelineEvent> events, const std::string& prefix) : prefix_(prefix) {
    for (const client::TimelineEvent& change : events) {
      if (!is_key_change(change)) continue;
      by_key_[identity(change, change.key)].add(change);
      const std::string folder = parent_folder(change.key);
      FoldedGroup& group = by_folder_[identity(change, folder)];
      group.add(change);
      group.folder_pattern = folder + "*";
    }
  }

  const FoldedGroup& of(const client::TimelineEvent& change) const {
    const std::string folder = parent_folder(change.key);
    const FoldedGroup& group = by_folder_.at(identity(change, folder));
    const bool is_wanted = !prefix_.empty() && prefix_.starts_with(folder);
    return group.keys.size() >= kMinFoldedKeys && !is_wanted ? group
                                                             : by_key_.at(identity(change, change.key));
  }

 private:
  using Identity =
      std::tuple<client::TimelineEvent::Type, client::TimelineEvent::Cause, std::string, std::string>;
  static Identity identity(const client::TimelineEvent& change, const std::string& name) {
    return {change.type, change.cause, change.user, name};
  }

  const std::string& prefix_;
  std::map<Identity, FoldedGroup> by_key_, by_folder_;
};

void append_folded(const client::TimelineEvent& change, const FoldedGroup& group,
                   std::vector<client::TimelineEvent>& rows) {
  if (group.count < kMinFoldedChanges) return rows.push_back(change);
  if (&change != group.last) return;
  client::TimelineEvent& row = rows.emplace_back(change);
  row.detail = std::to_string(group.count) + " changes";
  if (!group.folder_pattern.empty()) {
    row.key = group.folder_pattern;
    row.detail += " of " + std::to_string(group.keys.size()) + " keys";
  }
  if (group.first->time != Moment()) row.detail += " since " + moment_text(group.first->time);
}

}  // namespace

bool is_key_change(const client::TimelineEvent& event) {
  using Type = client::TimelineEvent::Type;
  return event.type == Type::kKeyPut || event.type == Type::kKeyDeleted;
}

std::vector<client::TimelineEvent> fold_key_changes(const std::vector<client::TimelineEvent>& events,
                                                    const std::string& prefix) {
  std::vector<client::TimelineEvent> rows;
  const FoldedGroups overall(events, prefix);
  for (auto next = events.begin(); next != events.end();) {
    const auto other = std::find_if_not(next, events.end(), is_key_change);
    const FoldedGroups nearby({next, other}, prefix);
    for (; next != other; ++next) {
      const FoldedGroup& group = overall.of(*next);
      append_folded(*next, group.count >= kMinBusyChanges ? group : nearby.of(*next), rows);
    }
    next = std::find_if(other, events.end(), is_key_change);
    rows.insert(rows.end(), other, next);
  }
  return rows;
}

}  // namespace holdfast::cli
