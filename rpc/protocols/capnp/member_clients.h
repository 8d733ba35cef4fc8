#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "base/ids.h"
#include "base/logging.h"
#include "net/encryption.h"
#include "net/event_loop.h"
#include "node/node.h"
#include "node/ports/member_calls.h"
#include "rpc/loop.h"
#include "rpc/other_members.h"

namespace holdfast::rpc {

/// Calls on other members, over the members' own connections. Only the status of a member that is not
/// connected is requested at its client port, which tells a blocked peer port from a dead member.
///
/// A member that calls were passed on to may fall silent without its connection breaking. It is asked for a
/// sign of life now and then, and given up after four seconds; after a quarter of one if another leads, for
/// then it was most likely given up by the others as well. Thread: the loop's.
class MemberClients final : public OtherMembers {
 public:
  /// `calls`: null if members have no connections for this. `encryption`: for their client ports.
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

  net::EventLoop& event_loop_;
  Loop& loop_;
  node::Node& node_;
  LogSink& logging_;
  node::MemberCalls* const calls_;
  const net::Encryption encryption_;
  std::map<MemberId, Member> members_;  // that have calls under way, or have led a moment ago
  std::unique_ptr<Loop::Timer> next_check_;
};

}  // namespace holdfast::rpc
