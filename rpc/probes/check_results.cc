#include "rpc/probes/check_results.h"

#include <utility>

namespace holdfast::rpc {

namespace {

bool is_not_run(ProbeOutcome::Kind kind) {
  return kind == ProbeOutcome::Kind::kNotAllowed || kind == ProbeOutcome::Kind::kMemberAway;
}

bool leads_to_unlisting(ProbeOutcome::Kind kind) {
  return kind == ProbeOutcome::Kind::kUnreachable || kind == ProbeOutcome::Kind::kMemberAway;
}

}  // namespace

std::optional<catalog::ProbeResult> CheckResults::add(const catalog::Check& stored, ProbeOutcome outcome,
                                                      milliseconds unreachable_after) {
  const bool has_failed = outcome.status == catalog::Health::kCritical;
  failures_ = has_failed ? failures_ + 1 : 0;
  successes_ = has_failed ? 0 : successes_ + 1;
  const bool was_not_run = is_not_run(outcome.kind);
  const bool is_settled =
      has_failed ? failures_ >= stored.probe.failures : successes_ >= stored.probe.successes;
  if (outcome.status != stored.status && !is_settled && !was_not_run) {
    const bool warns = has_failed && stored.status == catalog::Health::kPassing &&
                       stored.probe.warnings > 0 && failures_ >= stored.probe.warnings;
    if (!warns) return std::nullopt;
    return catalog::ProbeResult{
        {}, stored.revisions.modified, catalog::Health::kWarning, std::move(outcome.output)};
  }

  const milliseconds unlist_after = leads_to_unlisting(outcome.kind) ? unreachable_after : milliseconds(0);
  const bool is_first = !std::exchange(has_compared_output_, true);
  const bool is_output_outdated = (is_first && outcome.output != stored.output) || stored.output.empty() ||
                                  was_not_run != is_not_run(infer_outcome_kind(stored));
  const bool is_reachability_same = (unlist_after != milliseconds(0)) == stored.unreachable_at.has_value();
  if (outcome.status == stored.status && is_reachability_same && !is_output_outdated) return std::nullopt;
  return catalog::ProbeResult{
      {}, stored.revisions.modified, outcome.status, std::move(outcome.output), unlist_after};
}

}  // namespace holdfast::rpc
