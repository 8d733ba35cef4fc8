#include "rpc/stages/request_level.h"

#include <algorithm>
#include <variant>

#include "state/feature_level.h"

namespace holdfast::rpc {

namespace {

template <typename Operation>
requires requires(const Operation& operation) { state::OperationTraits<Operation>::level_of(operation); }
std::uint16_t level_of_request(const Operation& operation) { return state::level_with_order(operation); }

std::uint16_t level_of_request(const AcquireLock& request) {
  // A leader may ignore these two terms, as AcquireLock::start() does below their levels.
  lock::Acquire acquire = request.acquire;
  acquire.terms.around.clear();
  acquire.terms.inside.clear();
  const std::uint16_t level = level_of_request(acquire);
  return request.returns_when_queued ? std::max(level, state::level::kClaimGroups) : level;
}

std::uint16_t level_of_request(const state::RegisterInstance& request) {
  // A client that registers again after an outage must succeed with a leader that ignores registered_at.
  const std::uint16_t level = state::level_with_order(request);
  return level == state::level::kThirdRelease ? state::level::kFirst : level;
}

std::uint16_t level_of_request(const GetRange& get) {
  const bool is_plain_get = !get.revision && get.sort_by == SortBy::kKey && !get.descending &&
                            get.skip == 0 && !get.mod_revision.is_set() && !get.create_revision.is_set();
  return is_plain_get ? state::level::kFirst : state::level::kSecondRelease;
}

std::uint16_t level_of_request(const ResolveService& resolve) {
  const registry::Filter& filter = resolve.filter;
  if (resolve.routable || !filter.id.empty()) return state::level::kRouting;
  const bool filters_by_details = !filter.health.empty() || !filter.zone.empty() || !filter.version.empty();
  return filters_by_details ? state::level::kHealth : state::level::kFirst;
}

std::uint16_t level_of_request(const Transact& request) {
  // A leader below kSecondRelease rejects transactions itself, but a later leader would ignore new fields.
  const std::uint16_t level = level_of_request(request.transaction);
  return level == state::level::kSecondRelease ? state::level::kFirst : level;
}

std::uint16_t level_of_request(const ResizeCluster&) { return state::level::kManagedMembership; }
std::uint16_t level_of_request(const ListEvents&) { return state::level::kTimeline; }
std::uint16_t level_of_request(const ListLosses&) { return state::level::kTimeline; }
std::uint16_t level_of_request(const ListHeldKeys&) { return state::level::kTimeline; }
std::uint16_t level_of_request(const ListServices& list) {
  return list.search.empty() ? state::level::kFirst : state::level::kTimeline;
}
std::uint16_t level_of_request(const BrowseKeys&) { return state::level::kRouting; }
std::uint16_t level_of_request(const SearchKeys&) { return state::level::kRouting; }

}  // namespace

std::uint16_t required_level(const Request& request) {
  return std::visit(
      [](const auto& typed) -> std::uint16_t {
        if constexpr (requires { level_of_request(typed); }) return level_of_request(typed);
        return state::level::kFirst;
      },
      request);
}

Result<void> check_leader_level(const state::Machine& machine, MemberId leader, const Request& request) {
  const std::uint16_t required = required_level(request);
  if (required <= std::max(machine.feature_level(), machine.level_of(leader))) return {};
  const bool is_read = std::visit(
      []<typename Typed>(const Typed&) { return RowOf<Typed>::kAnsweredBy == AnsweredBy::kAnyMember; },
      request);
  if (is_read) {
    return fail(Errc::kUnavailable,
                "this member is behind, and the leader's version does not support this read; try again");
  }
  // A write cannot wait until this member has applied the leader's announcement of its level.
  if (!machine.members().contains(leader)) return {};
  return state::check_level(required, machine.feature_level());
}

}  // namespace holdfast::rpc
