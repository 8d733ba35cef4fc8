#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/cpp/held/registry_update.h"
#include "holdfast/resolver.h"

namespace holdfast::sdk {

/// All that a resolver knows of its service, before any filter: what its cache file holds.
struct ServiceRecord {
  ClusterId cluster = {};
  std::vector<SharedInstance> listed = {};
  std::vector<SharedInstance> gone = {};  ///< in the order in which they went
  std::vector<std::string> lost = {};     ///< as in schema/api.capnp
  Revision revision = {};                 ///< 0 in a file from version 0.6.0 or earlier

  /// Ignores the revision, which also advances when the service does not change.
  bool operator==(const ServiceRecord& other) const {
    return cluster == other.cluster && are_equal(listed, other.listed) && are_equal(gone, other.gone) &&
           lost == other.lost;
  }
};

struct InstancesInUse {
  std::vector<SharedInstance> instances = {};  ///< the nearest first, then by id
  client::Resolution::Basis basis = client::Resolution::Basis::kHealth;
};

/// The instances of one service, those that went lately, and which of them get calls. Pure.
class KnownInstances {
 public:
  /// Members name as lost those that went within a minute before the last one.
  static constexpr Duration kRemembered = std::chrono::minutes(2);
  static constexpr std::size_t kMostRemembered = 20'000;

  KnownInstances() = default;
  KnownInstances(const ServiceRecord& record, Instant now);

  /// Requires: the update is of this one service.
  void apply(const RegistryUpdate& update, Instant now);
  /// Returns: whether a complete list from a member without a leader is better than the known instances.
  bool prefers_stale(const RegistryUpdate& list, const client::ResolveOptions& filter) const;
  InstancesInUse in_use(const client::ResolveOptions& filter) const;
  ServiceRecord record() const;

 private:
  struct Departure {
    SharedInstance instance = {};
    Instant time = {};
  };

  void remember(const SharedInstance& instance, Instant now);
  void forget(const std::string& id);

  ClusterId cluster_;
  Revision revision_;
  InstancesById listed_;
  std::list<Departure> gone_;  ///< the oldest first; none is listed
  std::map<std::string, std::list<Departure>::iterator> gone_by_id_;
  std::vector<std::string> lost_;  ///< sorted
};

}  // namespace holdfast::sdk
