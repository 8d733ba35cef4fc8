#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "net/alarm.h"
#include "net/event_loop.h"
#include "node/ports/member_calls.h"

namespace holdfast::peer {

class CallClient;
class CallServer;

/// Of one member to another. A lock that is waited for is such a call, for minutes.
constexpr std::size_t kMaxCallsUnderWay = 100'000;

/// Calls between members. A member dials a second connection to each other one for the calls that it makes,
/// and gets their answers there. The log's connections know nothing of it: what a call brings, were it
/// megabytes that the kernel has already taken, delays neither a heartbeat nor an entry, and fills no queue
/// of theirs.
///
/// What becomes of many calls at once when a connection breaks is told in pieces, so that the loop gets to
/// heartbeats in between. Nothing is told any more once the transport is destroyed.
class Calls final : public node::MemberCalls {
 public:
  explicit Calls(net::EventLoop& loop) : soon_(loop) {}

  bool can_call(MemberId to) const override { return clients_.contains(to); }
  std::uint64_t call(MemberId to, Blob call, Answered answered) override;
  void cancel(std::uint64_t call) override;
  void serve(Server server) override { server_ = std::move(server); }

  /// The links' part.
  void add(MemberId member, CallClient& client) { clients_.insert_or_assign(member, &client); }
  void remove(MemberId member) { clients_.erase(member); }
  void fail_soon(std::uint64_t call, Answered answered, Error error);
  /// Its connection is over: nobody waits for what it still carries out.
  void cancel_soon(std::shared_ptr<CallServer> server);
  /// Empty until serve().
  const Server& server() const { return server_; }

 private:
  struct Failed {
    Answered answered;
    Error error;
  };

  void run_some();
  void run_soon();

  net::Alarm soon_;
  Server server_;
  std::uint64_t last_call_ = 0;
  std::map<MemberId, CallClient*> clients_;  // those that are connected
  std::map<std::uint64_t, Failed> failed_;   // calls whose callers are yet to be told
  // Owners: this queue, and whoever still carries out one of its calls (weakly).
  std::deque<std::shared_ptr<CallServer>> left_;
};

}  // namespace holdfast::peer
