#pragma once

#include <kj/async.h>

#include <array>
#include <deque>
#include <set>
#include <string>

#include "base/random.h"
#include "base/time.h"
#include "client/cpp/calls/login.h"
#include "client/cpp/link/channel.h"
#include "client/cpp/session/search.h"
#include "net/alarm.h"
#include "net/event_loop.h"

namespace holdfast::sdk {

/// Runs the rounds and probes that session::Search schedules, for both channels of a client. A link whose
/// probe succeeds replaces the link of a suspect channel. Thread: the I/O thread.
class MemberSearch final : private kj::TaskSet::ErrorHandler {
 public:
  enum class ProbeResult {
    kServed,
    kRejected,  ///< for example for its token, which also proves the member better
    kFailed,    ///< with a temporary or ambiguous error
    kSilent,
  };

  MemberSearch(net::EventLoop& loop, Channel& keepalives, Channel& calls, const Login& login, Random random);

  /// A request has failed on a suspect channel.
  void failed();
  /// A request that needs a leader has succeeded. Resets the schedule unless a channel is still suspect.
  void served();
  const session::Search& schedule() const { return schedule_; }
  /// Requires: `link` outlives the promise.
  kj::Promise<ProbeResult> probe(Link& link);

 private:
  using Round = session::Search::Round;
  /// For the link of a second suspect channel, which belongs to no round and gets one probe.
  static constexpr Round kNoRound = 0;

  /// Returns: null if no channel is suspect.
  Channel* suspect_channel() const;
  void start_due_round();
  /// Tries the addresses in order, until one of them accepts a connection.
  kj::Promise<void> connect(Channel& channel, std::deque<std::string> addresses, Round round,
                            Duration round_trip);
  /// Connects and probes in the background. Returns: whether the address has accepted the connection.
  kj::Promise<bool> start_probing(Channel& channel, const std::string& address, Round round);
  kj::Promise<void> keep_probing(kj::Own<Link> link, Round round, bool awaits_election);
  /// Gives the suspect members a short time to serve too. Otherwise, all clients would move to the member
  /// that serves first after an election.
  kj::Promise<void> probe_suspects();
  void move_to(kj::Own<Link> link, ProbeResult result, Round round);
  void taskFailed(kj::Exception&&) override {}

  net::EventLoop& loop_;
  const std::array<Channel*, 2> channels_;  ///< the renewals move first
  const Login& login_;
  session::Search schedule_;
  std::multiset<std::string> dialing_;
  net::Alarm alarm_;
  kj::TaskSet tasks_;
  kj::Promise<void> connecting_ = nullptr;  ///< of the newest round
};

}  // namespace holdfast::sdk
