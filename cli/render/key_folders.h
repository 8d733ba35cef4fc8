#pragma once

#include <map>
#include <string>

#include "cli/render/instance_cache.h"
#include "holdfast/client.h"

namespace holdfast::cli {

/// The keys that templates read, by folder. If the cluster has lost its data, a folder keeps its last keys
/// until the cluster has a key in that folder. An operator can therefore restore one folder at a time.
class KeyFolders {
 public:
  using Keys = std::map<std::string, std::string>;

  KeyFolders(client::Client& client, InstanceCache& cache);

  /// The folder of a query for one key. A key without a slash is its own folder.
  static std::string folder_of_key(const std::string& key);

  /// `found`: the result of a read at `position`, with an entry for every folder that was read.
  client::Result<void> update(std::map<std::string, Keys> found, client::HistoryPosition position);
  /// A watch has reported a change in the folder, although the next read may find the key deleted again.
  void note_change(const std::string& folder);
  /// Call this when the last update has covered all queries.
  /// Errors: kHistoryChanged if the cluster has lost keys that only an earlier run has seen.
  client::Result<void> finish();

  Keys keys() const;

 private:
  struct Folder {
    Keys keys;
    bool is_lost = false;
  };

  client::Client& client_;
  InstanceCache& cache_;
  std::map<std::string, Folder> folders_;
  InstanceCache::KeyPositions saved_;
  InstanceCache::KeyPositions seen_;  // where each folder last had keys
};

}  // namespace holdfast::cli
