#include "rpc/methods/clients.h"

#include <algorithm>
#include <memory>

#include "node/node.h"
#include "rpc/accounts/client_report.h"
#include "rpc/loop.h"
#include "rpc/member_info.h"
#include "rpc/other_members.h"
#include "rpc/pending.h"

namespace holdfast::rpc {

namespace {

/// Queries the other members, and ends the call when each has responded or timed out. The call owns this
/// object.
class ClientsRound {
 public:
  ClientsRound(const node::Node& node, ShowClients request, ClientReport own, Pending pending)
      : node_(node), request_(std::move(request)), report_(std::move(own)), pending_(std::move(pending)) {}

  static void start(const std::shared_ptr<ClientsRound>& self, OtherMembers& others, Duration within) {
    self->pending_.keep(self);
    for (const MemberStatus& member : silent_members(self->node_)) {
      if (member.id != self->node_.id()) self->query(others, member, within);
    }
    self->count_down();
  }

 private:
  void query(OtherMembers& others, const MemberStatus& member, Duration within) {
    if (member.endpoint.empty()) return report_.missing.push_back(member.name);
    CallOptions options;
    options.timeout = within;
    options.reach = Reach::kThisMember;
    ++left_;
    waiting_.push_back(others.call(
        {member.id, member.name, member.endpoint}, ShowClients{request_.user, ShowClients::kMaxLimit},
        options, within, [this, name = member.name](const ForwardResult& result) {
          result.answer ? merge_report(report_, std::get<ClientReport>(*result.answer))
                        : report_.missing.push_back(name);
          count_down();
        }));
  }

  void count_down() {
    if (--left_ > 0) return;
    add_replicated_use(report_, node_, request_.user);
    hide_unreadable_prefixes();
    rank_report(report_, request_.limit);
    std::ranges::sort(report_.missing);
    Pending pending = std::move(pending_);  // ending the call destroys this object
    pending.end(Answer(std::move(report_)));
  }

  /// The permission to read the cluster does not include the names of keys, services and locks.
  void hide_unreadable_prefixes() {
    const state::Tables& tables = node_.machine().tables();
    const auth::User* const viewer = tables.auth.find(pending_.user());
    if (tables.auth.mode() != auth::Mode::kOn || viewer == nullptr ||
        tables.auth.administers_cluster(*viewer))
      return;
    std::erase_if(report_.prefixes, [&](const PrefixUse& row) {
      return row.user != viewer->name &&
             !tables.auth.allows(viewer->roles, row.kind, Right::kRead, row.prefix, row.prefix + '\0');
    });
  }

  const node::Node& node_;
  const ShowClients request_;
  ClientReport report_;
  Pending pending_;
  std::size_t left_ = 1;
  std::vector<std::unique_ptr<OtherMembers::Waiting>> waiting_;
};

}  // namespace

Result<void> ShowClients::validate() const {
  return state::all_of(state::check_text("the user's name", user, limits::kMaxNameBytes),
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
    ClientsRound::start(
        std::make_shared<ClientsRound>(member.node, request, std::move(own), std::move(scheduled)), others,
        within * 2 / 5);
  });
}

}  // namespace holdfast::rpc
