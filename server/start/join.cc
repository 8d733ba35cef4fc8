#include "server/start/join.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/membership/admission.h"
#include "rpc/methods/membership.h"
#include "server/blocking_client.h"
#include "server/listening.h"
#include "server/start/identity.h"
#include "server/start/wait_reminder.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kOneAttempt{3000};
constexpr milliseconds kBetweenRounds{200};

ClusterView read_view(schema::Cluster::MemberList::Reader in) {
  using Part = schema::Cluster::Part;
  ClusterView view;
  view.cluster = ClusterId(in.getClusterId());
  for (const auto& member : in.getMembers()) {
    auto& part = member.getPart() == Part::LEARNER ? view.membership.learners : view.membership.voters;
    part.push_back({MemberId(member.getId()), member.getName().cStr(), member.getPeerAddress().cStr(),
                    member.getDataId().cStr()});
  }
  for (const auto& founder : in.getFounders()) {
    view.founders.push_back({{}, founder.getName().cStr(), founder.getPeerAddress().cStr()});
  }
  return view;
}

Result<ClusterView> ask_one(net::EventLoop& loop, const Endpoint& endpoint, const net::Encryption& encryption,
                            const raft::Member& self) {
  try {
    BlockingClient client(loop, endpoint, encryption, kOneAttempt, kOneAttempt);
    auto cluster = client.api().clusterRequest().send().getCluster();
    auto view = client.call(cluster.membersRequest(), read_view);
    if (!view || !is_awaited(view->membership, self)) return view;
    auto add = cluster.addMemberRequest();
    add.setName(self.name.c_str());
    add.setPeerAddress(self.peer_address.c_str());
    if (auto named = client.call(kj::mv(add), [](auto) { return true; }); !named) return fail(named.error());
    return client.call(cluster.membersRequest(), read_view);
  } catch (const kj::Exception& exception) {
    return fail(Errc::kUnavailable, exception.getDescription().cStr());
  }
}

}  // namespace

Result<ClusterView> ask_cluster(net::EventLoop& loop, const std::vector<Endpoint>& endpoints, Duration within,
                                const net::Encryption& encryption, const raft::Member& self,
                                LogSink& logging) {
  const Instant deadline = loop.now() + within;
  WaitReminder reminder;
  while (true) {
    Error last;
    for (const Endpoint& endpoint : endpoints) {
      auto view = ask_one(loop, endpoint, encryption, self);
      if (view) return view;
      last = {Errc::kUnavailable,
              "cannot get the member list from any --join endpoint; the last one, " + endpoint.to_string() +
                  ", failed with: " + view.error().message,
              {}};
    }
    if (loop.now() >= deadline) return fail(std::move(last));
    if (reminder.is_due(loop.now(), last.message))
      logging.write(LogLevel::kWarn, "join_waiting",
                    {{"missing", to_text(endpoints)}, {"error", last.message}});
    loop.run_until(loop.timer().afterDelay(kBetweenRounds.count() * kj::MILLISECONDS));
  }
}

bool is_awaited(const raft::Membership& membership, const raft::Member& self) {
  const std::vector<raft::Member>& learners = membership.learners;
  return node::find_named(membership, self.name) == nullptr &&
         std::any_of(learners.begin(), learners.end(), [&](const raft::Member& member) {
           return member.peer_address == self.peer_address && rpc::is_named_for_address(member);
         });
}

raft::Member newcomer(const Options& options) {
  const auto address = advertised_peer_address(options);
  return {{}, options.name.value_or(kDefaultName), address ? address->to_string() : ""};
}

}  // namespace holdfast::server
