#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "registry/catalog/edits.h"
#include "rpc/probes/probe_outcome.h"

namespace holdfast::rpc {

/// Decides which results of one check are written to the log. It applies the check's thresholds, and drops
/// results that would change nothing that matters, so a check with a steady result causes no writes.
class CheckResults {
 public:
  /// `unreachable_after`: zero if unreachable instances are never unlisted.
  /// Returns: the result to report, without the check's key.
  std::optional<catalog::ProbeResult> add(const catalog::Check& stored, ProbeOutcome outcome,
                                          milliseconds unreachable_after);

 private:
  std::uint64_t successes_ = 0;  // consecutive; a warning counts as a success
  std::uint64_t failures_ = 0;
  bool has_compared_output_ = false;  // until then, the stored output may describe an earlier definition
};

}  // namespace holdfast::rpc
