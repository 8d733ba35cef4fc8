#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"
#include "registry/catalog/edits.h"
#include "rpc/catalog/probe_request.h"

namespace holdfast::server {

/// The start of the output of a check that is not run because the member on its host is unreachable.
constexpr std::string_view kMemberAway = "Not run because the member ";

/// Decides which results of one check are written to the log. It applies the check's thresholds, and drops
/// results that would change nothing that matters, so a check with a steady result causes no writes.
class CheckResults {
 public:
  /// `unreachable_after`: zero if unreachable instances are never unlisted.
  /// Returns: the result to report, without the check's key.
  std::optional<catalog::ProbeResult> add(const catalog::Check& stored, rpc::ProbeOutcome outcome,
                                          milliseconds unreachable_after);

 private:
  std::uint64_t successes_ = 0;  // consecutive; a warning counts as a success
  std::uint64_t failures_ = 0;
  bool has_compared_output_ = false;  // until then, the stored output may describe an earlier definition
};

}  // namespace holdfast::server
