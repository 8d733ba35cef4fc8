#include "bench/connections.h"

#include <optional>

#include "net/connect.h"
#include "net/kj_time.h"
#include "schema/method.h"

namespace holdfast::bench {
namespace {

constexpr milliseconds kConnectTimeout{5000};
constexpr milliseconds kStatusTimeout{2000};

/// Asks a member for the leader's endpoint. Returns: none if it knows no leader.
/// Errors: a kj exception that names the member, if it does not answer.
std::optional<Endpoint> find_leader(net::EventLoop& loop, const Endpoint& member,
                                    const net::Encryption& encryption) {
  net::RpcConnection connection(loop.run_until(net::connect(loop, member, kConnectTimeout, encryption)));
  const auto answer = [&loop,
                       &member]<typename Params, typename Results>(capnp::Request<Params, Results> request) {
    using Response = capnp::Response<Results>;
    auto timeout = loop.timer().afterDelay(net::to_kj(kStatusTimeout)).then([&member]() -> Response {
      throw kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                          kj::str(member.to_string(), " does not respond"));
    });
    return loop.run_until(request.send().exclusiveJoin(kj::mv(timeout)));
  };
  auto cluster = connection.bootstrap().castAs<schema::Holdfast>().clusterRequest().send().getCluster();
  // This request needs no permission.
  const auto self = answer(cluster.selfRequest());
  if (self.getMember().getLeader().size() == 0) return {};
  if (auto leader = parse_endpoint(self.getMember().getLeaderEndpoint().cStr())) return *leader;
  return {};
}

}  // namespace

Connections::Connections(net::EventLoop& loop, const Load& load) : loop_(loop) {
  const std::vector<Endpoint> endpoints = targets(load);
  for (std::size_t i = 0; i < load.connections; ++i)
    connect(endpoints[i % endpoints.size()], load.encryption);
}

std::vector<Endpoint> Connections::targets(const Load& load) {
  if (load.spread || load.serializable) return load.endpoints;
  for (std::size_t asked = 0;; ++asked) {
    try {
      const auto leader = find_leader(loop_, load.endpoints[asked], load.encryption);
      return leader ? std::vector{*leader} : load.endpoints;
    } catch (const kj::Exception&) {
      if (asked + 1 == load.endpoints.size()) throw;
    }
  }
}

void Connections::connect(const Endpoint& endpoint, const net::Encryption& encryption) {
  auto stream = loop_.run_until(net::connect(loop_, endpoint, kConnectTimeout, encryption));
  connections_.push_back(std::make_unique<net::RpcConnection>(kj::mv(stream)));
  // Direct calls cost less than KJ's RPC system: processor time of the load generator is lost to the servers.
  net::DirectCaller& caller = connections_.back()->direct_caller();
  const auto service = [&](kj::StringPtr name) {
    return caller.service({capnp::typeId<schema::Holdfast>(), schema::method_number<schema::Holdfast>(name)});
  };
  services_.push_back({service("config").castAs<schema::Config>(), service("locks").castAs<schema::Locks>(),
                       service("leases").castAs<schema::Leases>(),
                       service("registry").castAs<schema::Registry>()});
}

}  // namespace holdfast::bench
