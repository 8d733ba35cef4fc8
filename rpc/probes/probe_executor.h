#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "base/endpoint.h"
#include "base/time.h"
#include "registry/catalog/records.h"
#include "rpc/probes/probe_outcome.h"

namespace holdfast::rpc {

/// Every address on which a member is known to listen. Immutable. Owners: the scheduler and the runs.
using MemberEndpoints = std::shared_ptr<const std::vector<Endpoint>>;

/// Calls the targets of checks. Destroying the executor cancels all runs and destroys their callbacks.
/// Thread: the loop's.
class ProbeExecutor {
 public:
  /// Receives nothing if this member could not run the check, for example for lack of descriptors.
  using Done = Callback<void(std::optional<ProbeOutcome>)>;

  virtual ~ProbeExecutor() = default;

  /// Runs the check once, and never calls any of `members`. `done` runs once, never inside this call.
  virtual void run(catalog::Shared<catalog::Check> check, MemberEndpoints members, Done done) = 0;
};

/// How long a run waits for a name lookup. This time does not count toward the check's timeout.
constexpr milliseconds kProbeLookupWait{2000};
constexpr milliseconds kDefaultProbeTimeout{10'000};
constexpr milliseconds kMaxProbeTimeout = std::chrono::minutes(5);

/// The time that the requests of one run may take in total.
inline milliseconds probe_timeout(const catalog::Probe& probe) {
  return probe.timeout <= milliseconds(0) ? kDefaultProbeTimeout : std::min(probe.timeout, kMaxProbeTimeout);
}

}  // namespace holdfast::rpc
