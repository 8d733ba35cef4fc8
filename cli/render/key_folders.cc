#include "cli/render/key_folders.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cli/command.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

std::string lost_folder_text(const std::string& folder) {
  return "the cluster has lost its data and has none of the templates' keys under " + exact(folder);
}

}  // namespace

KeyFolders::KeyFolders(client::Client& client, InstanceCache& cache)
    : client_(client), cache_(cache), saved_(cache.load_key_positions()), seen_(saved_) {}

std::string KeyFolders::folder_of_key(const std::string& key) {
  const std::size_t slash = key.rfind('/');
  return slash == std::string::npos ? key : key.substr(0, slash + 1);
}

client::Result<void> KeyFolders::update(std::map<std::string, Keys> found, client::HistoryPosition position) {
  // A folder includes its subfolders, so that a listing never mixes current keys with kept keys.
  for (auto outer = found.begin(); outer != found.end(); ++outer) {
    for (auto inner = std::next(outer); inner != found.end() && inner->first.starts_with(outer->first);) {
      outer->second.merge(inner->second);
      inner = found.erase(inner);
    }
  }
  for (auto& [name, keys] : found) {
    Folder& folder = folders_[name];
    const auto seen = seen_.find(name);
    const auto is_lost = keys.empty() && seen != seen_.end()
                             ? client::Settings::is_history_lost(client_, seen->second)
                             : client::Result<bool>(false);
    if (!is_lost) return tl::unexpected(is_lost.error());
    if (*is_lost && !folder.is_lost && !folder.keys.empty()) {
      complain(lost_folder_text(name) +
               "; keeping their last values until you restore a backup or write one of these keys");
    }
    folder.is_lost = *is_lost;
    if (folder.is_lost) continue;
    if (keys.empty()) {
      seen_.erase(name);
    } else if (seen == seen_.end() || seen->second.epoch != position.epoch) {
      seen_[name] = position;  // Any revision of an epoch identifies the history.
    }
    folder.keys = std::move(keys);
  }
  std::erase_if(folders_, [&found](const auto& folder) { return !found.contains(folder.first); });
  return {};
}

void KeyFolders::note_change(const std::string& folder) {
  const auto after = folders_.upper_bound(folder);
  if (after == folders_.begin()) return;
  if (const auto& [name, outer] = *std::prev(after); outer.is_lost && folder.starts_with(name))
    seen_.erase(name);
}

client::Result<void> KeyFolders::finish() {
  // The cache has no values, so after a restart the rendered files are the last copy of lost keys.
  for (const auto& [name, folder] : folders_) {
    if (!folder.is_lost || !folder.keys.empty()) continue;
    return tl::unexpected(client::Error{
        client::Errc::kHistoryChanged,
        lost_folder_text(name) + "; restore a backup, write one of these keys, or start with --no-cache"});
  }
  std::erase_if(seen_, [this](const auto& seen) { return !folders_.contains(seen.first); });
  const auto is_same = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.epoch == b.second.epoch;
  };
  if (!std::ranges::equal(seen_, saved_, is_same)) cache_.save_key_positions(saved_ = seen_);
  return {};
}

KeyFolders::Keys KeyFolders::keys() const {
  Keys all;
  for (const auto& [name, folder] : folders_) all.insert(folder.keys.begin(), folder.keys.end());
  return all;
}

}  // namespace holdfast::cli
