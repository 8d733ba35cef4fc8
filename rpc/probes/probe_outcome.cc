#include "rpc/probes/probe_outcome.h"

#include "base/text.h"

namespace holdfast::rpc {

namespace {

// DO NOT CHANGE: these prefixes are stored in the catalog.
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

ProbeOutcome::Kind infer_outcome_kind(const catalog::Check& stored) {
  if (stored.output.starts_with(kNotAllowedPrefix)) return ProbeOutcome::Kind::kNotAllowed;
  if (stored.output.starts_with(kMemberAwayPrefix)) return ProbeOutcome::Kind::kMemberAway;
  return stored.unreachable_at ? ProbeOutcome::Kind::kUnreachable : ProbeOutcome::Kind::kCompleted;
}

}  // namespace holdfast::rpc
