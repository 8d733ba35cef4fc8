#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/callback.h"
#include "base/time.h"
#include "registry/catalog/records.h"

namespace holdfast::rpc {

struct CallOptions;
struct ServiceContext;
class Pending;

/// The result of one run of an HTTP, TCP or gRPC check.
struct ProbeOutcome {
  catalog::Health status = catalog::Health::kCritical;
  std::string output = {};
  bool is_unreachable = false;  ///< the target was called and did not respond
};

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
