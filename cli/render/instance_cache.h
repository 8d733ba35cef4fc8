#pragma once

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "holdfast/settings.h"

namespace holdfast::cli {

/// The directory in which `render` keeps the last known instances across a restart. It holds one resolver
/// cache file (docs/internals/formats/resolver.md) for each service, the file "services" with one quoted
/// name per line, and the file "keys.position" with a revision, an epoch and a quoted folder per line. The
/// directory is created on first use. If that fails, a warning is printed and nothing is cached.
class InstanceCache {
 public:
  /// An empty path disables the cache.
  explicit InstanceCache(std::filesystem::path directory) : directory_(std::move(directory)) {}

  /// Returns: the value for ResolverOptions::cache_file.
  std::string file_of(const std::string& service);
  void remove(const std::string& service);

  /// The services that {{#services}} listed most recently.
  std::set<std::string> load_service_names();
  void save_service_names(const std::set<std::string>& names);

  /// Where the cluster last had keys in each folder that the templates read.
  using KeyPositions = std::map<std::string, client::HistoryPosition>;
  KeyPositions load_key_positions() const;
  void save_key_positions(const KeyPositions& positions);

 private:
  bool is_usable();

  std::filesystem::path directory_;
};

}  // namespace holdfast::cli
