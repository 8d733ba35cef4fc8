#include "tests/rpc/cluster.h"

#include "net/connect.h"
#include "net/kj_time.h"
#include "state/feature_level.h"
#include "tests/catch.h"

namespace holdfast::test {

Member::Member(Cluster& cluster_in, std::size_t number)
    : id(number),
      name("n" + std::to_string(number)),
      cluster(cluster_in),
      loop(cluster_in.loop),
      log(loop),
      checkpoint(loop) {
  auto opened = net::Listener::open(cluster.loop, Endpoint{"127.0.0.1", 0}, {}, [this](net::Socket socket) {
    auto stream = kj::heap<net::MessageStream>(std::move(socket));
    auto caller = server->protocols().admit({stream->remote().to_string()});
    connections.push_back(std::make_unique<net::RpcConnection>(kj::mv(stream), server->offer(caller)));
  });
  REQUIRE(opened);
  listener = std::move(*opened);
  endpoint = listener->endpoint().to_string();
}

void Member::send(raft::Message message) {
  if (message.to.value() > cluster.members.size()) return;  // one that was added, and never starts
  cluster.loop.post([this, message = std::move(message)]() mutable {
    Member& to = *cluster.members[message.to.value() - 1];
    if (to.lags) return to.delayed.push_back(std::move(message));
    if (alive && to.alive) to.node->receive(std::move(message));
  });
}

void Member::catch_up() {
  lags = false;
  for (raft::Message& message : std::exchange(delayed, {})) node->receive(std::move(message));
}

void Member::kill() {
  alive = false;
  listener.reset();
  connections.clear();
  cluster.callable.erase(id);
  for (auto& other : cluster.members) {
    if (other.get() == this || !other->alive) continue;
    other->node->peer_lost(id);
    other->calls->disconnect(id);
  }
}

void Member::come_back() {
  alive = true;
  cluster.callable[id] = calls.get();
  const auto meet = [](Member& member, const Member& other) {
    member.node->peer_connected(other.id, other.endpoint, {"data-" + other.name, raft::Founding::kFounded});
  };
  for (auto& other : cluster.members) {
    if (other.get() == this || !other->alive) continue;
    meet(*this, *other);
    meet(*other, *this);
  }
}

Cluster::Cluster(std::size_t count, const rpc::RequestLimits& limits, milliseconds election_timeout) {
  raft::Restored restored;
  for (std::size_t number = 1; number <= count; ++number) {
    members.push_back(std::make_unique<Member>(*this, number));
    restored.membership.voters.push_back(
        {MemberId(number), members.back()->name, members.back()->name + ":2380"});
  }
  for (auto& member : members) {
    node::Options options;
    options.wall_clock = [] { return WallTime(1'700'000'000'000); };  // it stands still
    options.raft.self = member->id;
    options.raft.election_timeout = election_timeout;
    options.raft.heartbeat_interval = milliseconds(20);
    options.raft.commit_news_delay = milliseconds(5);
    options.raft.seed = member->id.value();
    options.raft.info.data_id = "data-" + member->name;
    options.cluster = ClusterId(7);
    options.name = member->name;
    options.client_endpoint = member->endpoint;
    member->node = std::make_unique<node::Node>(
        options,
        node::Ports{member->loop, member->log, member->checkpoint, member->snapshots, *member, logging},
        restored, std::make_unique<state::Machine>());
    member->loop.on_alarm([node = member->node.get()] { node->on_alarm(); });
    member->calls = std::make_unique<MemoryCalls>(loop, callable, member->id);
    rpc::Identity identity{options.cluster, member->id, member->name, member->endpoint};
    rpc::DataDirectory data_directory{&member->backups, [] { return node::StorageUse{1, 2, 3, 4}; }};
    member->server = std::make_unique<rpc::ApiServer>(loop, *member->node, identity, logging, data_directory,
                                                      member->calls.get(), net::Encryption(), limits);
  }
  for (auto& member : members) member->node->start();
  for (auto& member : members) {
    for (auto& other : members) {
      if (member == other) continue;
      member->node->peer_connected(other->id, other->endpoint, {"data-" + other->name, raft::Founding::kNew});
    }
  }
  // Tests rely on the feature level and on the recorded members.
  for (auto& member : members) {
    REQUIRE(run_until([&] {
      const auto leader = member->node->leader();
      const state::Machine& machine = member->node->machine();
      return leader && !leader->client_endpoint.empty() && machine.members().size() == count &&
             machine.feature_level() == state::kSupportedLevel;
    }));
  }
}

Cluster::~Cluster() noexcept(false) {
  clients_.clear();
  for (auto& member : members) member->connections.clear();
  loop.wait_scope().poll();
}

schema::Holdfast::Client Cluster::connect(Member& member) {
  const auto endpoint = parse_endpoint(member.endpoint);
  REQUIRE(endpoint);
  auto stream = wait(net::connect(loop, *endpoint, milliseconds(30'000)));
  clients_.push_back(std::make_unique<net::RpcConnection>(kj::mv(stream)));
  return clients_.back()->bootstrap().castAs<schema::Holdfast>();
}

void Cluster::run_for(milliseconds time) { loop.run_until(loop.timer().afterDelay(net::to_kj(time))); }

bool Cluster::run_until(const std::function<bool()>& condition) {
  for (int turn = 0; turn < 12000; ++turn) {
    if (condition()) return true;
    run_for(milliseconds(5));
  }
  return false;
}

Member& Cluster::leader() {
  Member* found = nullptr;
  REQUIRE(run_until([&] {
    for (auto& member : members) {
      if (member->alive && member->node->is_leader()) found = member.get();
    }
    return found != nullptr;
  }));
  return *found;
}

Member& Cluster::follower() {
  Member& leads = leader();
  for (auto& member : members) {
    if (member->alive && member.get() != &leads) return *member;
  }
  FAIL("a cluster of one has no follower");
  return leads;
}

}  // namespace holdfast::test
