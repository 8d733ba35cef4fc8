#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cli/render/followed_services.h"
#include "cli/render/key_folders.h"
#include "cli/render/template_data.h"

namespace holdfast::cli {

/// The services and keys that templates need. A watch only signals that keys have changed. All keys are then
/// read at one revision, so that no file reflects part of a transaction, and a gap in a watch loses nothing.
class FollowedSources {
 public:
  /// Sends no request yet.
  FollowedSources(client::Client& client, InstanceCache cache, std::chrono::milliseconds timeout)
      : client_(client), cache_(std::move(cache)), services_(client, cache_, timeout) {}

  /// Whether a source has changed or failed since the last call. Never waits.
  bool take_change();
  /// Reads until the answers cover `needed(answers)`, and from then on watches only those queries.
  /// Errors: those of the first request that fails; it can be called again. kHistoryChanged if the cluster
  /// has lost the keys that an earlier run has rendered.
  client::Result<Answers> read(const std::function<Queries(const Answers&)>& needed);

 private:
  void follow(Queries queries);
  client::Result<void> read_keys();

  client::Client& client_;
  InstanceCache cache_;
  Queries queries_;
  FollowedServices services_;
  std::map<Query, std::optional<client::Watch>> watches_;  ///< of keys and prefixes
  KeyFolders folders_{client_, cache_};
  bool are_keys_stale_ = false;
};

}  // namespace holdfast::cli
