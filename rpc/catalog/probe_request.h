#pragma once

#include <functional>

#include "base/callback.h"
#include "base/time.h"
#include "registry/catalog/records.h"
#include "rpc/probes/probe_outcome.h"

namespace holdfast::rpc {

struct CallOptions;
struct ServiceContext;
class Pending;

/// Runs a check once on this member. The callback runs later, on the loop, or is destroyed.
using Prober = std::function<void(catalog::Shared<catalog::Check>, Callback<void(ProbeOutcome)>)>;

/// Asks a member to run a check from its own copy of the catalog. The leader sends it before it reports a
/// target as unreachable. An internal method.
/// Errors: kInstanceNotFound; kNotEnabled if the member has no ServiceContext::prober.
struct RunProbe {
  catalog::Key check;

  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

}  // namespace holdfast::rpc
