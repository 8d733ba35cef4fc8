#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/render/template_data.h"
#include "holdfast/resolver.h"

namespace holdfast::cli {

/// The services and keys that templates name. A watch only says that keys have changed: all of them are then
/// read at one revision, so that no file has a part of a transaction, and a gap in a watch loses nothing.
class FollowedSources {
 public:
  /// Reaches nobody yet.
  FollowedSources(client::Client& client, const std::vector<Source>& sources);

  /// Whether a source has changed or failed since the last call. Never waits.
  bool take_change();
  /// Opens what is not open yet. Says on stderr when a service's instances are chosen on another basis.
  /// Errors: those of the first source that does not answer; it can be called again.
  client::Result<Answers> read();

 private:
  struct Service {
    std::optional<client::Resolver> resolver = {};
    std::string said = {};  ///< of its basis; empty: it is the usual one
  };
  using Range = std::pair<std::string, bool>;  ///< a key, and whether it is a prefix

  client::Result<std::vector<client::Instance>> read_service(const std::string& name, Service& service);
  client::Result<void> read_keys();

  client::Client& client_;
  std::map<std::string, Service> services_;
  /// Owners: this, and the resolvers' callbacks on the client's thread.
  std::shared_ptr<std::atomic<bool>> services_changed_ = std::make_shared<std::atomic<bool>>(false);
  std::map<Range, std::optional<client::Watch>> watches_;
  std::map<std::string, std::string> keys_;
  bool are_keys_stale_ = true;
};

}  // namespace holdfast::cli
