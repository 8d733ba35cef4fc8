#include "tests/sim/membership/handshake_network.h"

#include <algorithm>
#include <utility>

namespace holdfast::sim::automatic {

namespace {

// The values of peer/ with an interval of one second.
constexpr milliseconds kAliveFor{3000};
constexpr milliseconds kCloseAfterSilence{5000};
constexpr milliseconds kHandshakeTimeout{2000};
constexpr milliseconds kLinkTick{250};

NetworkOptions draw_message_options(Random& random) {
  NetworkOptions options;
  options.slowest = milliseconds(random.between(1, 20));
  if (random.chance(50)) options.duplicate_percent = 3;
  return options;
}

/// Requires for the next four functions: the machine's process is running.
peer::Identity identity_of(Machine& machine) {
  const Member& member = *machine.member;
  const Greeting greeting = member.greeting();
  peer::Identity self{machine.cluster, member.id(), member.name(), member.options().client_endpoint};
  self.data_id = member.data_id();
  self.peer_address = member.peer_address();
  self.membership_index = greeting.membership;
  self.settled_membership = greeting.settled_membership;
  self.feature_level = greeting.feature_level;
  self.is_founder = true;
  self.runs = member.runs();
  self.state_index = greeting.info->state_index;
  self.has_answered_challenge = machine.has_answered_challenge;
  self.member_pattern = machine.pattern;
  machine.addresses->set_membership(*greeting.record);
  self.voter_addresses = machine.addresses->voter_addresses();
  return self;
}

std::vector<peer::Peer> located_peers(Machine& machine) {
  const auto membership = machine.member->greeting().record;
  machine.addresses->set_membership(*membership);
  std::vector<peer::Peer> peers = peer::peers_of(*membership, machine.member->id());
  for (peer::Peer& peer : peers) peer = machine.addresses->locate(std::move(peer));
  return peers;
}

peer::Peer located_peer(Machine& machine, MemberId id) {
  const std::vector<peer::Peer> peers = located_peers(machine);
  return *std::find_if(peers.begin(), peers.end(), [id](const peer::Peer& peer) { return peer.id == id; });
}

peer::Hello hello_from(Machine& machine, MemberId to) {
  return peer::hello_of(identity_of(machine), to, located_peers(machine));
}

bool is_running(const Machine& machine, std::uint64_t start) {
  return machine.member->up() && machine.member->incarnation() == start;
}

}  // namespace

HandshakeNetwork::HandshakeNetwork(Schedule& schedule, Verdict& verdict, Counts& counts, Random random,
                                   std::deque<Machine>& machines)
    : schedule_(schedule),
      verdict_(verdict),
      counts_(counts),
      random_(random),
      machines_(machines),
      messages_(schedule, verdict, random_.fork(), draw_message_options(random_),
                [this](const Greeting& from, raft::Message message) { deliver(from, std::move(message)); }),
      slow_percent_(random_.chance(50) ? 10 : 0),
      late_hello_percent_(random_.chance(50) ? 10 : 0) {}

void HandshakeNetwork::heal() {
  stale_dns_percent = slow_percent_ = late_hello_percent_ = 0;
  messages_.calm();
}

Duration HandshakeNetwork::delay() {
  return random_.chance(slow_percent_) ? milliseconds(random_.between(100, 800)) : messages_.delay();
}

void HandshakeNetwork::start(Machine& machine) {
  if (machine.member->up() || machine.is_marked) return;
  machine.links.clear();
  machine.has_answered_challenge = false;
  machine.addresses.emplace(machine.configured, !machine.pattern.empty());
  machine.member->start();
}

void HandshakeNetwork::crash(Machine& machine, bool is_power_failure) {
  const MemberId id = machine.member->id();
  machine.member->crash();
  for (const auto& [peer, links] : std::exchange(machine.links, {})) {
    if (is_power_failure) continue;
    if (const Shared& outgoing = links.outgoing) {
      to_acceptor(outgoing, [outgoing, id] {
        Shared& incoming = outgoing->acceptor->links[id].incoming;
        if (incoming == outgoing) incoming.reset();
      });
    }
    if (const Shared& incoming = links.incoming) {
      to_dialer(incoming, [this, incoming, id] {
        if (incoming->dialer->links[id].outgoing == incoming) close_outgoing(*incoming->dialer, id);
      });
    }
  }
}

void HandshakeNetwork::redial(Machine& machine) {
  for (auto& [peer, links] : machine.links) {
    if (links.outgoing && links.outgoing->answer && !machine.member->node()->reaches(peer))
      links.outgoing.reset();
  }
}

bool HandshakeNetwork::are_connected(const Machine& a, const Machine& b) const {
  const auto sends_to = [](const Machine& from, const Machine& to) {
    const auto out = from.links.find(to.member->id());
    const auto in = to.links.find(from.member->id());
    return out != from.links.end() && in != to.links.end() && out->second.outgoing &&
           out->second.outgoing->answer && out->second.outgoing == in->second.incoming;
  };
  return sends_to(a, b) && sends_to(b, a);
}

void HandshakeNetwork::to_acceptor(const Shared& connection, Callback<void()> receive, Duration extra_delay) {
  schedule_.after(delay() + extra_delay, [connection, receive = std::move(receive)]() mutable {
    connection->acceptor->member->run_if(connection->acceptor_start, std::move(receive));
  });
}

void HandshakeNetwork::to_dialer(const Shared& connection, Callback<void()> receive) {
  schedule_.after(delay(), [connection, receive = std::move(receive)]() mutable {
    connection->dialer->member->run_if(connection->dialer_start, std::move(receive));
  });
}

void HandshakeNetwork::maintain() {
  schedule_.after(kLinkTick, [this] { maintain(); });
  for (Machine& machine : machines_) machine.member->run([this, &machine] { tick(machine); });
}

void HandshakeNetwork::tick(Machine& machine) {
  const Instant now = schedule_.now();
  for (const peer::Peer& peer : located_peers(machine)) {
    Machine::Links& links = machine.links[peer.id];
    if (links.incoming && now - links.incoming->acceptor_heard >= kCloseAfterSilence) links.incoming.reset();
    const Shared outgoing = links.outgoing;
    if (!outgoing) {
      if (now >= links.next_dial) dial(machine, peer);
    } else if (now - outgoing->dialer_heard >= (outgoing->answer ? kCloseAfterSilence : kHandshakeTimeout)) {
      close_outgoing(machine, peer.id);
    } else if (outgoing->answer) {
      to_acceptor(outgoing, [this, outgoing, peer_id = peer.id] {
        const bool is_open = outgoing->acceptor->links[outgoing->hello.member].incoming == outgoing;
        outgoing->acceptor_heard = schedule_.now();
        to_dialer(outgoing, [this, outgoing, is_open, peer_id] {
          outgoing->dialer_heard = schedule_.now();
          if (!is_open && outgoing->dialer->links[peer_id].outgoing == outgoing)
            close_outgoing(*outgoing->dialer, peer_id);
        });
      });
    }
  }
}

void HandshakeNetwork::close_outgoing(Machine& machine, MemberId peer) {
  Machine::Links& links = machine.links[peer];
  const bool was_connected = std::exchange(links.outgoing, nullptr)->answer.has_value();
  links.next_dial = schedule_.now() + milliseconds(was_connected ? 0 : random_.between(500, 1000));
  if (was_connected) {
    machine.member->node()->peer_lost(peer);
  } else {
    ++links.attempts;
  }
}

Machine* HandshakeNetwork::resolve(const std::string& address) {
  const auto target = std::find_if(machines_.begin(), machines_.end(),
                                   [&address](const Machine& each) { return each.location == address; });
  if (target == machines_.end()) return nullptr;
  if (!random_.chance(stale_dns_percent)) return &*target;
  for (Machine& other : machines_) {
    if (&other != &*target && other.member->name() == target->member->name()) return &other;
  }
  return &*target;
}

void HandshakeNetwork::dial(Machine& machine, const peer::Peer& peer) {
  Machine::Links& links = machine.links[peer.id];
  const std::size_t place = links.attempts % (1 + peer.elsewhere.size());
  Machine* const target = resolve((place == 0 ? peer.endpoint : peer.elsewhere[place - 1]).to_string());
  if (target == nullptr || !target->member->up()) {
    ++links.attempts;
    links.next_dial = schedule_.now() + milliseconds(random_.between(50, 1000));
    return;
  }
  const auto connection =
      std::make_shared<Connection>(Connection{&machine, target, machine.member->incarnation(),
                                              target->member->incarnation(), hello_from(machine, peer.id)});
  connection->dialer_heard = schedule_.now();
  links.outgoing = connection;
  to_acceptor(connection, [this, connection] { receive_hello(connection); });
  if (!random_.chance(late_hello_percent_)) return;
  // An attempt that the dialer has abandoned arrives late, possibly after the dialer has died.
  const auto abandoned = std::make_shared<Connection>(*connection);
  const auto receive_late = [this, abandoned] {
    ++counts_["late handshakes"];
    receive_hello(abandoned);
  };
  to_acceptor(abandoned, receive_late, milliseconds(random_.between(100, 1000)));
}

HandshakeNetwork::Shared HandshakeNetwork::find_rival(Machine& machine, const peer::Hello& coming,
                                                      raft::RunId dialed) const {
  const Shared there = machine.links[coming.member].incoming;
  if (!there || schedule_.now() - there->acceptor_heard >= kAliveFor) return nullptr;
  return peer::is_second_copy(coming, there->hello, located_peers(machine), dialed) ? there : nullptr;
}

/// Follows IncomingLink::on_hello().
void HandshakeNetwork::receive_hello(const Shared& connection) {
  Machine& machine = *connection->acceptor;
  const peer::Hello& hello = connection->hello;
  const peer::Identity self = identity_of(machine);
  Machine::Links& links = machine.links[hello.member];
  const bool has_dialed = links.outgoing && links.outgoing->answer;
  const Shared rival =
      find_rival(machine, hello, has_dialed ? peer::run_of(*links.outgoing->answer) : raft::RunId());
  if (!rival && peer::is_for(hello, self)) machine.member->node()->peer_greeted(peer::info_of(hello, self));
  if (const auto refusal = peer::refuse(hello, self, located_peers(machine))) {
    if (refusal->reason == peer::RefusalReason::kOtherPattern) ++counts_["refusals for the pattern"];
    return to_dialer(connection, [this, connection, refusal] { receive_refusal(connection, *refusal); });
  }
  if (rival) return refuse_rival(connection, rival);
  verdict_.trace("accepts", machine.label + " < " + connection->dialer->label);
  on_accepted(machine, *connection->dialer);
  connection->acceptor_heard = schedule_.now();
  links.incoming = connection;
  machine.addresses->learn(hello);
  to_dialer(connection, [this, connection, answer = hello_from(machine, hello.member)] {
    receive_answer(connection, answer);
  });
}

void HandshakeNetwork::refuse_rival(const Shared& connection, const Shared& rival) {
  verdict_.trace("second copy", connection->acceptor->label + " refuses " + connection->dialer->label);
  Machine& machine = *connection->acceptor;
  const peer::Lineage lineage =
      peer::lineage_of(connection->hello, rival->hello, identity_of(machine), located_peers(machine));
  if (lineage != peer::Lineage::kUnknown) {
    to_dialer(rival, [this, rival, run = peer::run_of(connection->hello)] {
      rival->dialer->has_answered_challenge = true;
      to_acceptor(rival, [rival, run] { rival->answered.add(run); });
    });
  }
  peer::Refusal refusal = peer::refuse_second_copy(connection->hello, rival->hello, lineage,
                                                   rival->dialer->location, rival->answered);
  refusal.peer_address = machine.member->peer_address();
  to_dialer(connection, [this, connection, refusal] { receive_refusal(connection, refusal); });
}

void HandshakeNetwork::receive_refusal(const Shared& connection, const peer::Refusal& refusal) {
  Machine& machine = *connection->dialer;
  if (machine.links[connection->hello.expected].outgoing != connection) return;
  close_outgoing(machine, connection->hello.expected);
  const peer::Peer dialed = located_peer(machine, connection->hello.expected);
  if (machine.is_marked || !peer::proves_copy(refusal, identity_of(machine), dialed)) return;
  machine.is_marked = true;
  on_proven_copy(machine);
  schedule_.after(Duration(0), [this, &machine] { crash(machine, false); });
}

/// Follows OutgoingLink::on_hello().
void HandshakeNetwork::receive_answer(const Shared& connection, const peer::Hello& answer) {
  Machine& machine = *connection->dialer;
  const MemberId id = connection->hello.expected;
  Machine::Links& links = machine.links[id];
  if (links.outgoing != connection) return;
  const peer::Identity self = identity_of(machine);
  if (peer::mistaken(answer, self, located_peer(machine, id)) ||
      find_rival(machine, answer, peer::run_of(answer)))
    return close_outgoing(machine, id);
  if (links.incoming && links.incoming->hello.runs != answer.runs) links.incoming.reset();
  verdict_.trace("connects", machine.label + " > " + connection->acceptor->label);
  on_accepted(machine, *connection->acceptor);
  connection->answer = answer;
  connection->dialer_heard = schedule_.now();
  machine.member->node()->peer_connected(id, answer.client_endpoint, peer::info_of(answer, self),
                                         answer.feature_level);
}

void HandshakeNetwork::deliver(const Greeting& from, raft::Message message) {
  const auto is_sender = [&from](const Machine& machine) {
    return machine.member->up() && machine.member->runs().back() == from.info->runs.back();
  };
  const auto sender = std::find_if(machines_.begin(), machines_.end(), is_sender);
  if (sender == machines_.end()) return;
  const Shared connection = sender->links[message.to].outgoing;
  if (!connection || !connection->answer || !is_running(*connection->acceptor, connection->acceptor_start))
    return;
  Machine& receiver = *connection->acceptor;
  if (receiver.links[message.from].incoming != connection) return;
  connection->acceptor_heard = schedule_.now();
  receiver.member->run([&receiver, message = std::move(message)]() mutable {
    receiver.member->node()->receive(std::move(message));
  });
}

}  // namespace holdfast::sim::automatic
