#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cpp/held/registry_update.h"

namespace holdfast::sdk {

/// The instances that match a filter, and which services differ from what was last taken. Pure.
class RegistryView {
 public:
  using Lists = std::map<std::string, std::vector<SharedInstance>>;  ///< by service, each by id

  explicit RegistryView(client::ResolveOptions filter) : filter_(std::move(filter)) {}

  void apply(const RegistryUpdate& update);
  /// Returns: the services that differ; nullopt if none does, except the first time.
  std::optional<Lists> take_changed();
  /// The same, but returns the instances of all services, by id.
  std::optional<std::vector<SharedInstance>> take_all();

 private:
  const client::ResolveOptions filter_;
  std::map<std::string, InstancesById> matching_;  ///< none is empty
  Lists taken_;                                    ///< the same
  std::set<std::string> touched_;                  ///< each is in one of those two
  bool was_taken_ = false;
};

}  // namespace holdfast::sdk
