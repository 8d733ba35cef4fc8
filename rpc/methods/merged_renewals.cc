#include "rpc/methods/merged_renewals.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/limits.h"
#include "base/seeded_bug.h"
#include "rpc/auth/gate.h"
#include "rpc/pending.h"
#include "rpc/stages/identity.h"

namespace holdfast::rpc {

namespace {

/// The checks that the renewal would pass if it were forwarded alone.
bool may_renew(const node::Node& node, Gate& gate, std::shared_ptr<const Caller> caller,
               std::span<const LeaseId> leases) {
  CallOptions options;
  options.caller = std::move(caller);
  options.reach = Reach::kThisMember;
  const Request request = KeepAlive{{leases.begin(), leases.end()}};
  return check_leader_can_authorize(node, options) && IdentityStage().authorize(gate, options, request);
}

/// An optional list of a response is empty, or has an entry for each lease.
template <typename T>
bool copy_part(const std::vector<T>& all, std::size_t first, std::size_t count, std::vector<T>& part) {
  if (first + count > all.size()) return all.empty();
  const auto entries = std::span(all).subspan(first, count);
  part.assign(entries.begin(), entries.end());
  return true;
}

}  // namespace

void MergedKeepAlive::add(const KeepAlive& renewal, std::shared_ptr<const Caller> caller) {
  if (!renewal.claims.empty()) {
    all.claims.resize(all.leases.size());
    all.claims.insert(all.claims.end(), renewal.claims.begin(), renewal.claims.end());
  }
  all.leases.insert(all.leases.end(), renewal.leases.begin(), renewal.leases.end());
  if (!all.claims.empty()) all.claims.resize(all.leases.size());
  parts.push_back({std::move(caller), static_cast<std::uint32_t>(renewal.leases.size())});
}

/// The follower has validated each part. A lease can be in several parts, because a request can arrive twice.
Result<void> MergedKeepAlive::validate() const {
  std::size_t leases = 0;
  for (const Part& part : parts) leases += part.leases;
  const bool has_all_claims = all.claims.empty() || all.claims.size() == leases;
  if (leases == all.leases.size() && leases <= limits::kMaxLeasesPerCall && has_all_claims) return {};
  return fail(Errc::kInvalidArgument, "the parts of a merged renewal do not match its leases");
}

void MergedKeepAlive::start(node::Node& node, Gate& gate, Duration within, Pending pending) const {
  std::vector<LeaseId> leases = all.leases;
  std::vector<MergedKeptAlive::Part> outcomes;
  std::span<LeaseId> rest(leases);
  for (const Part& part : parts) {
    const std::span<LeaseId> own = rest.first(part.leases);
    rest = rest.subspan(part.leases);
    const auto& caller =
        HOLDFAST_SEEDED_BUG(merged_renewals_share_a_caller) ? parts.front().caller : part.caller;
    const bool is_allowed = may_renew(node, gate, caller, own);
    if (!is_allowed) std::ranges::fill(own, LeaseId());
    outcomes.push_back({is_allowed, caller ? caller->proven : UserId()});
  }
  auto done = [this, &node, &gate, checked_at = gate.table().revision(), outcomes = std::move(outcomes),
               pending = std::move(pending)](auto kept) mutable {
    if (!pending.is_wanted()) return;
    if (!kept) return pending.end(fail(std::move(kept.error())));
    // A new leader may have applied the first users only while the renewals waited.
    const bool needs_second_check = gate.table().revision() != checked_at;
    for (std::size_t i = 0, first = 0; i < parts.size(); first += parts[i++].leases) {
      const auto results = std::span(*kept).subspan(first, parts[i].leases);
      const auto own = std::span(all.leases).subspan(first, parts[i].leases);
      if (std::ranges::any_of(results, &node::KeptAlive::is_undecided) ||
          (needs_second_check && !may_renew(node, gate, parts[i].caller, own)))
        outcomes[i].is_decided = false;
    }
    pending.end(Answer(
        MergedKeptAlive{kept_alive_of(*kept, node.machine(), !all.claims.empty()), std::move(outcomes)}));
  };
  // One lease whose expiry is in the log must not delay the other callers.
  node.keep_alive(std::move(leases), within, std::move(done), all.claims, node::IfUndecided::kReport);
}

std::optional<KeptAlive> part_of(const KeptAlive& all, std::size_t first, const KeepAlive& renewal) {
  if (HOLDFAST_SEEDED_BUG(merged_renewal_gets_the_first_result)) first = 0;
  const std::size_t count = renewal.leases.size();
  KeptAlive part;
  part.feature_level = all.feature_level;
  part.revision = all.revision;
  if (!copy_part(all.ttls, first, count, part.ttls) || part.ttls.size() != count ||
      !copy_part(all.instances, first, count, part.instances) ||
      !copy_part(all.sequences, first, count, part.sequences) ||
      (!renewal.claims.empty() && !copy_part(all.claims, first, count, part.claims)))
    return std::nullopt;
  for (std::size_t i = 0; i < count; ++i) {
    const bool is_lost = !part.claims.empty() && part.claims[i].status == ClaimStatus::kLost;
    if (part.ttls[i] == milliseconds(0) && !is_lost) part.ended.push_back(renewal.leases[i]);
  }
  return part;
}

}  // namespace holdfast::rpc
