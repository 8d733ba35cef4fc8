#include "rpc/probes/probe_outcome.h"

#include "base/text.h"

namespace holdfast::rpc {

namespace {

// DO NOT CHANGE: these prefixes are stored in the catalog, and members of 0.4.0 match them.
constexpr std::string_view kNotAllowedPrefix = "Not allowed to call ";
constexpr std::string_view kMemberAwayPrefix = "Not run because the member ";

}  // namespace

ProbeOutcome ProbeOutcome::not_allowed(const std::string& target, const std::string& reason) {
  return {catalog::Health::kCritical, std::string(kNotAllowedPrefix) + target + ": " + reason,
          Kind::kNotAllowed};
}

ProbeOutcome ProbeOutcome::member_away(const std::string& member, milliseconds absence) {
  return {catalog::Health::kCritical,
          std::string(kMemberAwayPrefix) + member + " has been unreachable for " + duration_text(absence),
          Kind::kMemberAway};
}

ProbeOutcome::Kind infer_outcome_kind(std::string_view output, bool is_unreachable) {
  if (output.starts_with(kNotAllowedPrefix)) return ProbeOutcome::Kind::kNotAllowed;
  if (output.starts_with(kMemberAwayPrefix)) return ProbeOutcome::Kind::kMemberAway;
  return is_unreachable ? ProbeOutcome::Kind::kUnreachable : ProbeOutcome::Kind::kCompleted;
}

ProbeOutcome::Kind infer_outcome_kind(const catalog::Check& stored) {
  return infer_outcome_kind(stored.output, stored.unreachable_at.has_value());
}

}  // namespace holdfast::rpc
