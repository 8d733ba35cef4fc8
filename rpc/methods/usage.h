#pragma once

#include <cstdint>
#include <string>

#include "rpc/method.h"
#include "rpc/reads/largest_prefixes.h"

namespace holdfast::rpc {

struct Usage {
  UsageList keys;
  UsageList services;   ///< counts instances
  UsageList locks;      ///< counts holders and waiters
  UsageList leases;     ///< by user; the prefix does not apply
  UsageList runs = {};  ///< by lock
};

/// Reports what uses the memory of the member that is called. The state is scanned in slices, so the result
/// is not a snapshot of one revision.
struct ShowUsage {
  static constexpr std::uint32_t kDefaultLimit = 10;
  static constexpr std::uint32_t kMaxLimit = 1000;

  std::string prefix = {};
  std::uint32_t limit = 0;  ///< the length of each list; zero: the default

  using Declaration = Declare<"show_usage", Usage, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }  // the report reveals all names
  Result<void> validate() const;
  void start(const node::Node& node, node::FairTaskQueue& answers, Pending pending) const;
};

}  // namespace holdfast::rpc
