#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "holdfast/types.h"

namespace holdfast::sdk {

/// Owners: every list that has the instance, so that a change copies no other instance.
using SharedInstance = std::shared_ptr<const client::Instance>;
using InstancesById = std::map<std::string, SharedInstance>;

inline bool are_equal(const std::vector<SharedInstance>& some, const std::vector<SharedInstance>& others) {
  return std::ranges::equal(some, others, [](const SharedInstance& one, const SharedInstance& other) {
    return one == other || *one == *other;
  });
}

/// What takes a watcher from one state of the registry to a later one.
struct RegistryUpdate {
  ClusterId cluster = {};
  bool is_whole = false;                               ///< a member's first: what it does not have is gone
  std::map<std::string, InstancesById> services = {};  ///< null: the instance is gone
  std::vector<std::string> lost = {};                  ///< as in schema/api.capnp
  Revision revision = {};
};

}  // namespace holdfast::sdk
