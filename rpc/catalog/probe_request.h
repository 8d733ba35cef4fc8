#pragma once

#include <functional>

#include "base/callback.h"
#include "registry/catalog/records.h"
#include "rpc/method.h"
#include "rpc/probes/probe_outcome.h"

namespace holdfast::rpc {

/// Runs a check once on this member. The callback runs later, on the loop, or is destroyed.
using Prober = std::function<void(catalog::Shared<catalog::Check>, Callback<void(ProbeOutcome)>)>;

/// Asks a member to run a check from its own copy of the catalog. The leader sends it before it reports a
/// target as unreachable. An internal method.
/// Errors: kInstanceNotFound; kNotEnabled if the member runs no checks.
struct RunProbe {
  catalog::Key check;

  using Declaration = Declare<"run_probe", ProbeOutcome, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void start(const node::Node& node, const Prober& prober, Pending pending) const;
};

}  // namespace holdfast::rpc
