#include "server/start/join.h"

#include <algorithm>
#include <string>
#include <utility>

#include "net/resolve.h"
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

/// Whether a member without --peer-advertise can adopt the address that the cluster has recorded for it.
bool may_listen_at(const Options& options, const std::string& recorded) {
  const auto endpoint = parse_endpoint(recorded);
  if (options.peer_advertise || !endpoint) return false;
  if (options.peer_listen.is_wildcard()) return true;
  const bool is_host_name = net::known_addresses(endpoint->host).empty();
  return is_host_name && endpoint->port == options.peer_listen.port && !net::is_loopback(options.peer_listen);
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

Result<storage::Identity> joining_identity(const Options& options, const ClusterView& cluster) {
  storage::Identity identity;
  identity.name = options.name.value_or(kDefaultName);
  if (options.cluster_token && is_other_token(*options.cluster_token, cluster.cluster, cluster.founders)) {
    return fail(Errc::kInvalidArgument,
                "the cluster at --join has a different --cluster-token; use that cluster's token, omit "
                "--cluster-token, or correct --join");
  }
  const raft::Member* self = node::find_named(cluster.membership, identity.name);
  const auto advertised = advertised_peer_address(options);
  const bool uses_record = self != nullptr && may_listen_at(options, self->peer_address);
  if (self != nullptr && !advertised && !uses_record) return fail(advertised.error());
  const std::string address = uses_record  ? self->peer_address
                              : advertised ? advertised->to_string()
                                           : "HOST:" + std::to_string(options.peer_listen.port);
  if (self == nullptr) {
    return fail(Errc::kMemberNotFound, "the cluster has no member \"" + identity.name +
                                           "\" yet; add it first: holdfast member add " + identity.name +
                                           " " + address);
  }
  if (!self->data_id.empty()) {
    return fail(Errc::kMemberExists,
                "member \"" + identity.name +
                    "\" has already joined with a different data directory; start it with that directory. If "
                    "the directory is lost, remove the member and add it again: holdfast member remove " +
                    identity.name + ", holdfast member add " + identity.name + " " + address);
  }
  if (self->peer_address != address) {
    return fail(Errc::kInvalidArgument,
                "the cluster expects member \"" + identity.name + "\" at " + self->peer_address +
                    ", but this member advertises " + address +
                    "; correct --peer-listen or --peer-advertise, or add the member with this address");
  }
  identity.cluster = cluster.cluster;
  identity.member = self->id;
  identity.membership = cluster.membership;
  identity.founders = cluster.founders;
  return identity;
}

}  // namespace holdfast::server
