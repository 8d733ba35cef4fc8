#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/right.h"
#include "config/config_table.h"

namespace holdfast::state {

/// Something that a request reads, changes or administers. Who may ask is decided by all of these.
struct Use {
  enum class How : std::uint8_t {
    kRead = Right::kRead,
    kWrite = Right::kWrite,
    kAdminister = Right::kAdminister
  };
  enum class What : std::uint8_t {
    kKeys,  ///< these four as Right::Kind
    kServices,
    kLocks,
    kCluster,
    kLeases,   ///< its owner's, and theirs who may do so to all that is attached
    kRenewal,  ///< of a lease: the same, and everybody's if it has no owner
    kSession,  ///< to write under it: its owner's alone, if it has one
    kUser,     ///< the record that `range` names: that user's, and the administrators'
    kRole,     ///< the same, for those who have it
    kLogin,    ///< any user's
  };

  How how;
  What what;
  config::KeyRange range = {};  ///< of names
  LeaseId lease = {};
  bool is_partial = false;  ///< the permission for any one name in the range is enough
  friend bool operator==(const Use&, const Use&) = default;
};

using How = Use::How;
using What = Use::What;

/// Collects the resources that a request uses. If the list stays empty, the request needs no permission.
struct Uses {
  std::vector<Use> found;

  void keys(How how, config::KeyRange range) { found.push_back({how, What::kKeys, std::move(range)}); }
  /// An empty name stands for all names.
  void names(How how, What what, const std::string& name) {
    found.push_back({how, what, name.empty() ? config::KeyRange::prefix("") : config::KeyRange::one(name)});
  }
  void any_of(How how, What what, config::KeyRange range = config::KeyRange::prefix("")) {
    found.push_back({how, what, std::move(range), {}, true});
  }
  void lease(How how, LeaseId id) { found.push_back({how, What::kLeases, {}, id}); }
  /// For a request that attaches something to a lease, or that raises the lease's sequence number.
  void attach(LeaseId id) {
    if (id) lease(How::kWrite, id);
  }
  void cluster(How how) { found.push_back({how, What::kCluster}); }
  void login() { found.push_back({How::kRead, What::kLogin}); }
};

}  // namespace holdfast::state
