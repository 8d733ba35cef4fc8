#pragma once

#include <capnp/capability.h>
#include <kj/async.h>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/ids.h"
#include "base/logging.h"
#include "net/capnp/rpc_connection.h"
#include "net/encryption.h"
#include "net/event_loop.h"
#include "node/node.h"
#include "node/ports/member_calls.h"
#include "rpc/loop.h"
#include "rpc/other_members.h"
#include "schema/api.capnp.h"

namespace holdfast::rpc {

/// Connections to where clients reach other members, each made when it is first needed, kept, and dropped
/// when it breaks. What is called there is answered by that member alone (schema::Holdfast, here). For
/// members that take no calls over the members' own connections. Thread: the loop's.
class MemberConnections final : private kj::TaskSet::ErrorHandler {
 public:
  MemberConnections(net::EventLoop& loop, LogSink& logging, net::Encryption encryption)
      : loop_(loop), logging_(logging), encryption_(std::move(encryption)), tasks_(*this) {}

  /// The service with that interface. Errors: a kj exception, as net::connect; nothing was sent.
  kj::Promise<capnp::Capability::Client> service(MemberId member, const std::string& client_endpoint,
                                                 std::uint64_t interface_id);
  /// Calls over it fail.
  void drop(MemberId member) { drop(member, 0); }

 private:
  struct Link {
    std::string endpoint;
    std::uint64_t number = 0;                     // tells it from a later link to the same member
    kj::ForkedPromise<void> connected = nullptr;  // done when `services` are there
    std::unique_ptr<net::RpcConnection> connection;
    std::map<std::uint64_t, capnp::Capability::Client> services;  // by their interface
  };

  Link& link_to(MemberId member, const std::string& client_endpoint);
  kj::Promise<void> open(MemberId member, std::uint64_t number, const Endpoint& endpoint);
  /// `number`: of the link that is meant; zero: any.
  void drop(MemberId member, std::uint64_t number);
  Link* find(MemberId member, std::uint64_t number);
  void taskFailed(kj::Exception&& exception) override;

  net::EventLoop& loop_;
  LogSink& logging_;
  const net::Encryption encryption_;
  std::uint64_t last_number_ = 0;
  std::map<MemberId, std::unique_ptr<Link>> links_;
  kj::TaskSet tasks_;
};

/// Calls on other members: over the members' own connections, or, while the cluster has members that do not
/// take them there, as their clients.
///
/// A member that calls were passed on to may fall silent without its connection breaking. It is asked for a
/// sign of life now and then, and given up after four seconds; after a quarter of one if another leads, for
/// then it was most likely given up by the others as well. Thread: the loop's.
class MemberClients final : public OtherMembers {
 public:
  /// `calls`: null if members have no connections for this. `encryption`: where they are called as clients.
  MemberClients(net::EventLoop& event_loop, Loop& loop, node::Node& node, LogSink& logging,
                node::MemberCalls* calls, net::Encryption encryption);
  ~MemberClients() noexcept override;

  std::unique_ptr<Waiting> call(const Target& to, const Request& request, const CallOptions& options,
                                std::optional<Duration> within, Callback<void(ForwardResult)> done) override;
  /// Calls that may take as long as they do end now.
  void stop();

 private:
  class PassedCall;
  struct Member {
    std::set<PassedCall*> calls;
    Target target;
    std::unique_ptr<Waiting> asked;  // for a sign of life
    int silent_checks = 0;           // since it was asked
    int checks = 0;                  // since it was asked last
    int checks_without_lead = 0;     // in a row
  };

  std::unique_ptr<PassedCall> send(const Target& to, const Request& request, const CallOptions& options,
                                   std::optional<Duration> within, Callback<void(ForwardResult)> done);
  void check_later();
  void check();
  void check(MemberId id, Member& member);
  bool is_left(MemberId id, Member& member);
  void give_up(MemberId id, Member& member);
  void unreachable(const Target& to, const std::string& why);

  Loop& loop_;
  node::Node& node_;
  LogSink& logging_;
  node::MemberCalls* const calls_;
  MemberConnections here_;
  std::map<MemberId, Member> members_;  // that have calls under way, or have led a moment ago
  std::string unreachable_;             // the leader and its address that the log has as such
  std::unique_ptr<Loop::Timer> next_check_;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
