#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <utility>

namespace holdfast::cli {

/// The directory in which `render` keeps the last known instances across a restart. It holds one resolver
/// cache file (docs/internals/formats/resolver.md) for each service, and the file "services" with one quoted
/// name per line. The directory is created on first use. If that fails, a warning is printed and nothing is
/// cached.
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

 private:
  bool is_usable();

  std::filesystem::path directory_;
};

}  // namespace holdfast::cli
