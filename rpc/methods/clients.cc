#include "rpc/methods/clients.h"

#include <utility>

#include "node/node.h"
#include "rpc/accounts/client_report.h"
#include "rpc/loop.h"
#include "rpc/member_info.h"
#include "rpc/member_round.h"

namespace holdfast::rpc {

namespace {

/// The permission to read the cluster does not include the names of keys, services and locks.
void hide_unreadable_prefixes(ClientReport& report, const state::Tables& tables, UserId user) {
  const auth::User* const viewer = tables.auth.find(user);
  if (tables.auth.mode() != auth::Mode::kOn || viewer == nullptr || tables.auth.administers_cluster(*viewer))
    return;
  std::erase_if(report.prefixes, [&](const PrefixUse& row) {
    return row.user != viewer->name &&
           !tables.auth.allows(viewer->roles, row.kind, Right::kRead, row.prefix, row.prefix + '\0');
  });
}

}  // namespace

Result<void> ShowClients::validate() const {
  return state::first_error(state::check_text("the user's name", user, limits::kMaxNameBytes),
                            state::check_count("the requested list", limit, "entries", kMaxLimit));
}

void ShowClients::start(Loop& loop, const MemberInfo& member, OtherMembers& others, Duration within,
                        Pending pending) const {
  const state::Tables& tables = member.node.machine().tables();
  ShowClients request{user, limit == 0 ? kDefaultLimit : limit};
  if (pending.options().caller && tables.auth.mode() == auth::Mode::kOn) {
    const Use read_cluster{How::kRead, What::kCluster};
    auto allowed = state::check_access(tables, pending.user(), {&read_cluster, 1});
    const auth::User* const viewer = tables.auth.find(pending.user());
    if (!allowed && (viewer == nullptr || (!user.empty() && user != viewer->name)))
      return pending.end(fail(std::move(allowed).error()));
    if (!allowed) request.user = viewer->name;
  }
  pending.reached(Pending::Point::kQueued);
  pending.schedule(kCostOfPage, [&loop, &member, &others, request, within](Pending scheduled) {
    ClientReport own = report_own_clients(member, request.user, loop.now());
    rank_report(own, kMaxLimit);
    if (scheduled.options().reach == Reach::kThisMember) {
      rank_report(own, request.limit);
      return scheduled.end(Answer(std::move(own)));
    }
    auto combine = [&node = member.node, request, report = std::move(own)](MemberAnswers found,
                                                                           UserId viewer) mutable {
      for (const Answer& answer : found.answers) merge_report(report, std::get<ClientReport>(answer));
      report.missing = std::move(found.missing);
      add_replicated_use(report, node, request.user);
      hide_unreadable_prefixes(report, node.machine().tables(), viewer);
      rank_report(report, request.limit);
      return Result<Answer>(std::move(report));
    };
    CallOptions options;
    options.timeout = within * 2 / 5;
    query_other_members(member.node, others, ShowClients{request.user, kMaxLimit}, options,
                        std::move(scheduled), std::move(combine));
  });
}

}  // namespace holdfast::rpc
