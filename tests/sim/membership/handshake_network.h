#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/membership/machine.h"
#include "tests/sim/membership/site.h"

namespace holdfast::sim::automatic {

/// Connects machines by address. It models the sockets and timers of peer/transport, and calls the production
/// code for every decision: peer/handshake, peer/copies and peer/address_book.
class HandshakeNetwork {
 public:
  /// The references must outlive the network.
  HandshakeNetwork(Schedule& schedule, Verdict& verdict, Counts& counts, Random random,
                   std::deque<Machine>& machines);

  Network& messages() { return messages_; }
  /// Dials, sends signs of life and closes silent connections periodically from now on.
  void maintain();
  /// Starts the process, unless it is running or is a proven copy.
  void start(Machine& machine);
  /// After a power failure, the connections still look open to the peers.
  void crash(Machine& machine, bool is_power_failure);
  /// The node has asked for fresh handshakes.
  void redial(Machine& machine);
  /// Whether both connections between the two machines are established.
  bool are_connected(const Machine& a, const Machine& b) const;
  /// Ends all faults for good.
  void heal();

  double stale_dns_percent = 0;  ///< of the dials, which then reach another machine with the same name
  /// Called when the first machine has accepted the second machine as a peer.
  std::function<void(const Machine&, const Machine&)> on_accepted;
  std::function<void(const Machine&)> on_proven_copy;

 private:
  using Shared = std::shared_ptr<Connection>;

  void tick(Machine& machine);
  void dial(Machine& machine, const peer::Peer& peer);
  Machine* resolve(const std::string& address);
  void receive_hello(const Shared& connection);
  void refuse_rival(const Shared& connection, const Shared& rival);
  void receive_refusal(const Shared& connection, const peer::Refusal& refusal);
  void receive_answer(const Shared& connection, const peer::Hello& answer);
  Shared find_rival(Machine& machine, const peer::Hello& coming, raft::RunId dialed) const;
  void close_outgoing(Machine& machine, MemberId peer);
  void deliver(const Greeting& from, raft::Message message);
  /// Runs `receive` in the process on that side of the connection after a delay, if the process still exists.
  void to_acceptor(const Shared& connection, Callback<void()> receive, Duration extra_delay = {});
  void to_dialer(const Shared& connection, Callback<void()> receive);
  Duration delay();

  Schedule& schedule_;
  Verdict& verdict_;
  Counts& counts_;
  Random random_;
  std::deque<Machine>& machines_;
  Network messages_;
  double slow_percent_;
  double late_hello_percent_;
};

}  // namespace holdfast::sim::automatic
