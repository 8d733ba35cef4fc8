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

/// Changes can be folded if they agree in these fields. `name` is their key or their folder.
auto fold_group(const client::TimelineEvent& event, std::string name) {
  return std::tuple(event.type, event.cause, event.user, std::move(name));
}

std::string parent_folder(const std::string& key) { return key.substr(0, key.rfind('/') + 1); }

void append_folded(std::span<const client::TimelineEvent> changes, const std::string& prefix,
                   std::vector<client::TimelineEvent>& rows) {
  struct Group {
    std::set<std::string> keys = {};
    std::size_t count = 0;
    const client::TimelineEvent* first = nullptr;
    const client::TimelineEvent* last = nullptr;

    void add(const client::TimelineEvent& change) {
      keys.insert(change.key);
      if (count++ == 0) first = &change;
      last = &change;
    }
  };
  std::map<decltype(fold_group({}, "")), Group> by_key, by_folder;
  for (const client::TimelineEvent& change : changes) {
    by_key[fold_group(change, change.key)].add(change);
    by_folder[fold_group(change, parent_folder(change.key))].add(change);
  }
  for (const client::TimelineEvent& change : changes) {
    const std::string folder = parent_folder(change.key);
    const Group& of_folder = by_folder.at(fold_group(change, folder));
    const bool folds_folder =
        of_folder.keys.size() >= kMinFoldedKeys && (prefix.empty() || !prefix.starts_with(folder));
    const Group& group = folds_folder ? of_folder : by_key.at(fold_group(change, change.key));
    const bool is_folded = group.count >= kMinFoldedChanges;
    if (is_folded && &change != group.last) continue;
    client::TimelineEvent& row = rows.emplace_back(change);
    if (!is_folded) continue;
    if (folds_folder) row.key = folder + "*";
    row.detail = std::to_string(group.count) + " changes" +
                 (folds_folder ? " of " + std::to_string(group.keys.size()) + " keys" : "") +
                 (group.first->time == Moment() ? "" : " since " + moment_text(group.first->time));
  }
}

}  // namespace

bool is_key_change(const client::TimelineEvent& event) {
  using Type = client::TimelineEvent::Type;
  return event.type == Type::kKeyPut || event.type == Type::kKeyDeleted;
}

std::vector<client::TimelineEvent> fold_key_changes(const std::vector<client::TimelineEvent>& events,
                                                    const std::string& prefix) {
  std::vector<client::TimelineEvent> rows;
  for (auto next = events.begin(); next != events.end();) {
    const auto other = std::find_if_not(next, events.end(), is_key_change);
    append_folded({next, other}, prefix, rows);
    next = std::find_if(other, events.end(), is_key_change);
    rows.insert(rows.end(), other, next);
  }
  return rows;
}

}  // namespace holdfast::cli
