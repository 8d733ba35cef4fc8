#include "rpc/stages/readiness.h"

#include <string>
#include <variant>

#include "node/migration/migration.h"

namespace holdfast::rpc {

namespace {

/// These requests need no quorum, so they also work in a cluster that cannot complete its migration.
bool is_for_rescue(const Request& request, const Route& route) {
  if (route.consistency == Consistency::kNone) return route.answered_by == AnsweredBy::kThisMember;
  return route.consistency == Consistency::kSerializable &&
         (std::holds_alternative<LogIn>(request) || std::holds_alternative<MakeBackup>(request) ||
          std::holds_alternative<ListMembers>(request));
}

}  // namespace

Result<void> check_is_ready(const node::Node& node, const CallOptions& options, const Request& request,
                            const Route& route) {
  if (!node::needs_migration(node.machine())) return {};
  const bool is_rescue = is_for_rescue(request, route);
  // Before the initial users exist, every caller would have all permissions.
  const bool needs_users = options.caller && (password_user(request) != nullptr || !uses_of(request).empty());
  if (is_rescue && !needs_users) return {};
  for (const node::Condition& condition : node.conditions()) {
    if (condition.name == node::kAwaitsUsers || (condition.name == node::kMigrating && !is_rescue))
      return fail(Errc::kUnavailable, "this member " + condition.reason);
  }
  if (is_rescue) return {};
  return fail(Errc::kUnavailable, "this member has not caught up with its cluster since it started");
}

Result<void> check_is_not_stranded(const node::Node& node, const Request& request, const Route& route) {
  if (!node::needs_migration(node.machine()) || !node.freshness().leaderless || is_for_rescue(request, route))
    return {};
  for (const node::Condition& condition : node.conditions()) {
    if (condition.name == node::kMigrating)
      return fail(Errc::kUnavailable, "this member " + condition.reason);
  }
  return {};
}

Error explain_missing_leader(const node::Node& node, Error no_leader) {
  if (no_leader.code != Errc::kUnavailable || !node::needs_migration(node.machine())) return no_leader;
  for (const node::Condition& condition : node.conditions()) {
    if (condition.name == node::kAwaitsUsers || condition.name == node::kMigrating)
      return {Errc::kUnavailable, "this member " + condition.reason};
  }
  return no_leader;
}

}  // namespace holdfast::rpc
